/** Button and dialog that show an API key's S3 credentials, with settings for common clients. */

import { useQuery } from "@tanstack/react-query";
import type { Key, S3Credentials } from "@wcdn/client";
import { type ReactNode, useState } from "react";
import { callApi, type RequestError } from "@/api/calls";
import { formatInlineName } from "@/format/escape";
import { Button } from "@/ui/button";
import { CopyableCommand } from "@/ui/copy";
import { Dialog } from "@/ui/dialog";
import { CopyableField } from "@/ui/one-time-secret";
import { QueryStateView } from "@/ui/state-view";
import { words } from "./words";

const { s3 } = words;

export function S3CredentialsButton({ apiKey }: { apiKey: Key }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button onClick={() => setOpen(true)}>{s3.open}</Button>
      {isOpen && <S3CredentialsDialog apiKey={apiKey} close={() => setOpen(false)} />}
    </>
  );
}

function S3CredentialsDialog({ apiKey, close }: { apiKey: Key; close: () => void }): ReactNode {
  const { id, name } = apiKey;
  // Every read is audited, so the dialog reads once. The secret leaves the cache when the dialog closes.
  const query = useQuery<S3Credentials, RequestError>({
    queryKey: ["getS3Credentials", { id }],
    queryFn: () => callApi("getS3Credentials", { id }),
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: 0,
  });
  return (
    <Dialog
      isOpen
      wide
      close={close}
      title={s3.title(formatInlineName(name))}
      actions={<Button onClick={close}>{s3.close}</Button>}
    >
      <p className="text-muted-foreground">{s3.detail}</p>
      <QueryStateView query={query} resourceName={s3.noun}>
        {(credentials) => (
          <>
            <CopyableField name={s3.accessKeyId} text={credentials.accessKeyId} />
            <CopyableField name={s3.secretAccessKey} text={credentials.secretAccessKey} />
            <CopyableField name={s3.endpoint} text={credentials.endpoint} />
            <CopyableField name={s3.region} text={credentials.region} />
            <CopyableField name={s3.awsCli} text={awsCliSettings(credentials)} />
            <CopyableField name={s3.rclone} text={rcloneSettings(credentials)} />
          </>
        )}
      </QueryStateView>
      <CopyableCommand>{`wcdn keys s3 ${id}`}</CopyableCommand>
    </Dialog>
  );
}

function awsCliSettings({ accessKeyId, secretAccessKey, endpoint, region }: S3Credentials): string {
  return `[profile wcdn]
aws_access_key_id = ${accessKeyId}
aws_secret_access_key = ${secretAccessKey}
endpoint_url = ${endpoint}
region = ${region}
s3 =
  addressing_style = path
`;
}

/** Without `acl`, rclone 1.60 and earlier mark every object `private`, which a public bucket rejects. */
function rcloneSettings({ accessKeyId, secretAccessKey, endpoint, region }: S3Credentials): string {
  return `[wcdn]
type = s3
provider = Other
acl = bucket-owner-full-control
bucket_acl = private
env_auth = false
access_key_id = ${accessKeyId}
secret_access_key = ${secretAccessKey}
endpoint = ${endpoint}
region = ${region}
`;
}
