//! Customers of one control plane: what is one's is not there for another, whichever way they ask.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use http::Request;
use http_body_util::{BodyExt as _, Full};
use hyper_util::{client::legacy::Client, rt::TokioExecutor};
use prost::{Message as _, encode_length_delimiter};
use prost_types::{DescriptorProto, FileDescriptorSet, field_descriptor_proto::Type};
use serde_json::{Value, json};
use tokio::{net::UdpSocket, time::timeout};
use tonic::Code;

use crate::{
    files::upload,
    oidc::Issuer,
    sites_fixture::{manifest, success},
    stage::{Asking, PATIENCE, Stage, plain_vault},
    team_fixture::{self, sign_in},
};

/// Somebody with a key that may do everything, but with vaults of their own only.
#[derive(Clone)]
struct Customer<'a> {
    stage: &'a Stage,
    name: &'static str,
    key: String,
    vault: String,
    file: String,
    blob: String,
    /// A purge of theirs.
    change: String,
    /// One that is under way.
    upload: String,
    /// The ID of an unused upload URL.
    upload_url: String,
    webhook: String,
    /// An unpublished deploy of the site that has the customer's name.
    deploy: String,
    /// An unverified custom domain of that site.
    host: String,
}

/// Starts a control plane whose DNS checks go to the returned socket, which never responds.
async fn start() -> (Stage, UdpSocket, Issuer) {
    let issuer = Issuer::start().await.unwrap();
    let dns = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let address = dns.local_addr().unwrap();
    let stage = Stage::with(|config| {
        team_fixture::configure(config, &issuer);
        config.sites.dns_servers = vec![address];
        config.listen.s3 = Some(([127, 0, 0, 1], 0).into());
    });
    (stage.await, dns, issuer)
}

impl<'a> Customer<'a> {
    /// With a vault, a file in it, and an upload that is not whole.
    async fn new(stage: &'a Stage, name: &'static str) -> Self {
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        stage.ensure_tenant(name).await;
        let asked = json!({"name": name, "scopes": ["*"], "owners": [name]});
        let key = text(&stage.ask("POST", "/keys").json(&asked).send().await.json()["key"]);
        let ask = |path| stage.ask("POST", path).header("x-api-key", &key);
        let asked = json!({"name": format!("{name}-secrets")});
        let vault = ask("/vaults").json(&plain_vault(&asked)).send().await.json();
        assert_eq!(vault["owner"], name, "{vault}");
        let vault = text(&vault["id"]);
        let file = upload(stage, &key, &vault, "secret.txt", name).await;
        let asked = json!({"ids": [file["blobId"]]});
        let change = text(&ask("/invalidate").json(&asked).send().await.json()["purge"]["id"]);
        let about =
            format!("vault {},filename {}", STANDARD.encode(&vault), STANDARD.encode("secret.iso"));
        let begun = ask("/uploads").header("tus-resumable", "1.0.0").header("upload-length", "9");
        let begun = begun.header("upload-metadata", &about).send().await;
        assert_eq!(begun.status, 201, "{begun:?}");
        let upload = begun.header("location").rsplit('/').next().unwrap().to_owned();
        let asked = json!({"name": name, "url": "https://hooks.example/", "events": ["*"], "allVaults": true});
        let made = ask("/webhooks").json(&asked).send().await.json();
        let webhook = text(&made["webhook"]["id"]);
        let (file, blob) = (text(&file["id"]), text(&file["blobId"]));
        let post = async |path: &str, body: Value| {
            success(&stage.ask("POST", path).header("x-api-key", &key).json(&body).send().await)
        };
        let settings = json!({"vault": vault, "name": "secret.png", "maxBytes": 9});
        let upload_url = text(&post("/upload-urls", settings).await["id"]);
        post("/sites", json!({"name": name})).await;
        let files = manifest(&[("index.html", name)]);
        let deploy = text(&post(&format!("/sites/{name}/deploys"), files).await["id"]);
        let host = format!("{name}.example.com");
        post(&format!("/sites/{name}/domains"), json!({"host": host})).await;
        Self {
            stage,
            name,
            key,
            vault,
            file,
            blob,
            change,
            upload,
            upload_url,
            webhook,
            deploy,
            host,
        }
    }

    /// Returns the same tenant with a person's session instead of its API key.
    async fn signed_in(&self, issuer: &Issuer) -> Self {
        Self { key: sign_in(self.stage, issuer, self.name, self.name).await, ..self.clone() }
    }

    fn ask(&self, method: &str, path: &str) -> Asking<'a> {
        self.stage.ask(method, path).header("x-api-key", &self.key)
    }

    /// What the file is, without what Walrus and edges make of it meanwhile.
    async fn standing(&self) -> Value {
        let file = self.ask("GET", &format!("/files/{}", self.file)).send().await.json();
        let fields = ["vault", "name", "tags", "metadata", "version", "changedAt", "trashedAt"];
        let mut state: Value =
            fields.iter().map(|name| ((*name).to_owned(), file[*name].clone())).collect();
        let deploys = self.ask("GET", &format!("/sites/{}/deploys", self.name));
        state["deploys"] = success(&deploys.send().await);
        state["host"] = self.ask("GET", "/domains").send().await.json()["items"][0]["host"].take();
        let urls = self.ask("GET", &format!("/vaults/{}/upload-urls", self.vault));
        state["uploadUrls"] = success(&urls.send().await);
        state
    }

    /// What a field of a request would name, for somebody who is after this one's things.
    fn named(&self, field: &str) -> Option<&str> {
        let name: &str = match field {
            "vault" => &self.vault,
            "file" | "files" => &self.file,
            "id" | "ids" => &self.blob,
            "change_id" => &self.change,
            "owner" | "tenant" | "key" | "site" => self.name,
            "deploy" => &self.deploy,
            "host" => &self.host,
            "token" => &self.upload,
            "upload_url" => &self.upload_url,
            "webhook" => &self.webhook,
            "name" => "mine",
            _ => return None,
        };
        Some(name)
    }

    /// A request of this kind in which everything that it names is this one's.
    fn request(&self, messages: &[&DescriptorProto], kind: &str) -> Vec<u8> {
        let kind = kind.rsplit('.').next().unwrap();
        let message = messages.iter().find(|message| message.name() == kind).unwrap();
        let mut request = Vec::new();
        for part in &message.field {
            let value = match part.r#type() {
                Type::Message if ["head", "filter", "deploy"].contains(&part.name()) => {
                    self.request(messages, part.type_name())
                }
                // It names one thing only.
                Type::String if kind == "TrafficFilter" && part.name() != "vault" => Vec::new(),
                // The REST test covers the domains of vaults.
                Type::String if kind.contains("Domain") && part.name() == "vault" => Vec::new(),
                Type::String => self.named(part.name()).unwrap_or_default().into(),
                _ => Vec::new(),
            };
            if !value.is_empty() {
                // Its number, and that its length comes next.
                let key = usize::try_from(part.number() << 3 | 2).unwrap();
                encode_length_delimiter(key, &mut request).unwrap();
                encode_length_delimiter(value.len(), &mut request).unwrap();
                request.extend(value);
            }
        }
        request
    }
}

/// Calls a method by its name alone: how it ends, and what it told until then.
async fn call(customer: &Customer<'_>, method: &str, request: &[u8]) -> (Code, String) {
    let mut message = vec![0];
    message.extend(u32::try_from(request.len()).unwrap().to_be_bytes());
    message.extend(request);
    let url = format!("http://{}/wcdn.admin.v1.{method}", customer.stage.plane.grpc_addr());
    let asked = Request::post(url).header("content-type", "application/grpc");
    let asked = asked.header("te", "trailers").header("x-api-key", &customer.key);
    let client = Client::builder(TokioExecutor::new()).http2_only(true).build_http();
    let asked = asked.body(Full::new(Bytes::from(message))).unwrap();
    let (head, body) =
        timeout(PATIENCE, client.request(asked)).await.unwrap().unwrap().into_parts();
    let body = timeout(PATIENCE, body.collect()).await.expect("it ends").unwrap();
    let status = |name: &str| {
        let of_trailers = body.trailers().and_then(|trailers| trailers.get(name));
        of_trailers.or_else(|| head.headers.get(name)).map(|value| value.as_bytes().to_vec())
    };
    let code = Code::from_bytes(&status("grpc-status").expect("it says how it ended"));
    let mut told = status("grpc-message").unwrap_or_default();
    told.extend(body.to_bytes());
    (code, String::from_utf8_lossy(&told).into_owned())
}

#[tokio::test]
async fn no_grpc_call_reaches_another_tenants_resources() {
    let (stage, _dns, issuer) = start().await;
    let (ann, bob) = (Customer::new(&stage, "ann").await, Customer::new(&stage, "bob").await);
    assert_grpc_isolation(&ann, &bob).await;
    assert_grpc_isolation(&ann, &bob.signed_in(&issuer).await).await;
}

async fn assert_grpc_isolation(ann: &Customer<'_>, bob: &Customer<'_>) {
    let is_session = bob.key.starts_with(wcdn_proto::SESSION_TOKEN_PREFIX);
    let before = ann.standing().await;
    let described = FileDescriptorSet::decode(wcdn_proto::pb::DESCRIPTORS).unwrap();
    let files = described.file.iter().filter(|file| file.package() == "wcdn.admin.v1");
    let messages: Vec<&DescriptorProto> = files.clone().flat_map(|it| &it.message_type).collect();
    let mut calls = 0;
    for service in files.flat_map(|file| &file.service) {
        for method in &service.method {
            let path = format!("{}/{}", service.name(), method.name());
            let request = ann.request(&messages, method.input_type());
            let (code, told) = call(bob, &path, &request).await;
            let expected = match method.name() {
                // What is one's own, which has nothing of another's in it; or a result for each, which says no.
                "GetCaller" | "ListVaults" | "TrashFiles" | "RestoreFiles" | "DeleteFiles"
                | "GetUsage" | "ListWebhooks" | "ListSites" | "ListTenants" => Code::Ok,
                "GetSignInOptions" | "StartSignIn" | "StartLogin" | "ListSessions" => Code::Ok,
                "FinishSignIn" => Code::Unauthenticated,
                "PollLogin" | "ExchangeToken" | "RevokeSession" => Code::NotFound,
                "GetLogin" | "ApproveLogin" if is_session => Code::NotFound,
                "Purge" | "CreateWebhook" | "SetLimits" | "ExplainUrl" => Code::InvalidArgument,
                // The site counts as a new one, and the manifest is empty.
                "ReviewDeploy" => Code::InvalidArgument,
                "GetReceipt"
                | "WatchReceipt"
                | "GetVault"
                | "UpdateVault"
                | "EmptyVault"
                | "DeleteVault"
                | "UploadFile"
                | "GetUpload"
                | "GetFile"
                | "ListFiles"
                | "UpdateFile"
                | "ListExposedFiles"
                | "ListVersions"
                | "UseVersion"
                | "DeleteVersion"
                | "ExportFileKey"
                | "RetryUploads"
                | "WatchFile"
                | "ListMembers"
                | "SetMember"
                | "RemoveMember"
                | "CreateInvitation"
                | "ListInvitations"
                | "DeleteInvitation"
                | "AcceptInvitation"
                | "ListVaultSecrets"
                | "AddVaultSecret"
                | "SealVaultSecrets"
                | "ImportFiles"
                | "ImportCatalog"
                | "ExportCatalog"
                | "FollowAddress"
                | "GetFollow"
                | "ListSkippedBlobs"
                | "UnfollowAddress"
                | "GetKeepWarm"
                | "SetKeepWarm"
                | "CreateLink"
                | "CreateUploadUrl"
                | "ListUploadUrls"
                | "GetUploadUrl"
                | "RevokeUploadUrl"
                | "GetLinkSecret"
                | "GetS3Credentials"
                | "RotateLinkKey"
                | "GetUsageSummary"
                | "GetTenant"
                | "GetTraffic"
                | "ListTop"
                | "GetWebhook"
                | "UpdateWebhook"
                | "DeleteWebhook"
                | "RotateWebhookSecret"
                | "TestWebhook"
                | "ListDeliveries"
                | "ResendDelivery"
                | "EstimateCost"
                | "ReviewUpload"
                | "SendEvent" => Code::NotFound,
                "GetSite"
                | "DeleteSite"
                | "CreateDeploy"
                | "GetDeploy"
                | "ListDeploys"
                | "PublishDeploy"
                | "RollBackSite"
                | "DeleteDeploy"
                | "UpdateSite"
                | "ListDeployFiles"
                | "AddDomain"
                | "ListDomains"
                | "CheckDomain"
                | "SetDomainCertificate"
                | "RemoveDomain" => Code::NotFound,
                _ => Code::PermissionDenied,
            };
            assert_eq!(code, expected, "{path}: {told}");
            assert!(!told.contains("secret"), "{path} tells a name: {told}");
            assert_eq!(
                told.contains("FILE_UNKNOWN"),
                path.ends_with("Files") && code == Code::Ok,
                "{path}"
            );
            calls += 1;
        }
    }
    assert!(calls > 50, "{calls}");
    assert_eq!(ann.standing().await, before);
}

#[tokio::test]
async fn other_tenants_files_are_unreachable_on_every_route() {
    let (stage, _dns, issuer) = start().await;
    let (ann, bob) = (Customer::new(&stage, "ann").await, Customer::new(&stage, "bob").await);
    assert_rest_isolation(&ann, &bob).await;
    assert_rest_isolation(&ann, &bob.signed_in(&issuer).await).await;
}

async fn assert_rest_isolation(ann: &Customer<'_>, bob: &Customer<'_>) {
    let stage = ann.stage;
    let before = ann.standing().await;
    let described = stage.bare("GET", "/api/v1/openapi.json").send().await.json();
    for (path, methods) in described["paths"].as_object().unwrap() {
        let path = path.replace("{site}", "{id}").replace("{version}", "1");
        let path = path.replace("{deploy}", &ann.deploy).replace("{host}", &ann.host);
        let path = path.replace("{uploadUrl}", &ann.upload_url);
        let Some((_, rest)) = path.split_once("{id}") else { continue };
        let thing = match path.split('/').nth(1).unwrap() {
            "sites" | "keys" | "tenants" => ann.name,
            "vaults" => &ann.vault,
            "files" => &ann.file,
            "purges" | "changes" => &ann.change,
            "webhooks" => &ann.webhook,
            "uploads" => &ann.upload,
            _ => &ann.blob,
        };
        for (method, call) in methods.as_object().unwrap() {
            let body = match (method.as_str(), rest) {
                _ if path.starts_with("/invitations") => json!({}),
                ("patch", "") if path.starts_with("/sites") => json!({"forceHttps": true}),
                (_, "/current" | "/export-key") => json!({"version": 1}),
                (_, "/approval") => json!({"approve": true}),
                (_, "/export" | "/follow") => json!({}),
                (_, "/keep-warm") => json!({"enabled": true}),
                (_, "/members") => json!({"key": "mine", "role": "viewer"}),
                (_, "/invitations") => json!({"role": "viewer"}),
                (_, "/link-key/rotate" | "/rotate" | "/cordon" | "/uncordon" | "/drain") => {
                    json!({})
                }
                ("post", "/secrets") => {
                    json!({"after": 0, "recipient": "", "recovery": "", "copies": []})
                }
                (_, "/secrets") => json!({"copies": []}),
                (_, "/deploys" | "/review") => manifest(&[("index.html", "mine")]),
                (_, "/rollback") => json!({"deploy": ann.deploy}),
                (_, "/domains") => json!({"host": "mine.example.com"}),
                _ if rest.ends_with("/certificate") => {
                    json!({"certificatePem": "a", "keyPem": "b"})
                }
                _ => json!({"name": "mine"}),
            };
            let path = path.replace("{id}", thing);
            let asking = bob.ask(&method.to_ascii_uppercase(), &path).header("if-match", "*");
            let has_body = call["requestBody"].is_object();
            let asking = if has_body { asking.json(&body) } else { asking };
            let answer = asking.send().await;
            if call["operationId"] == "reviewDeploy" {
                assert_eq!(success(&answer)["siteExists"], false);
                continue;
            }
            // Of a blob it is told only that the key may not touch it.
            let expected: &[u16] =
                if call["operationId"] == "purgeOne" { &[400] } else { &[403, 404] };
            assert!(expected.contains(&answer.status.as_u16()), "{method} {path}: {answer:?}");
        }
    }
    for (method, bytes) in [("HEAD", ""), ("PATCH", "123456789"), ("DELETE", "")] {
        let asking = bob.ask(method, &format!("/uploads/{}", ann.upload));
        let asking = asking.header("tus-resumable", "1.0.0").header("upload-offset", "0");
        let answer = asking.body(bytes, "application/offset+octet-stream").send().await;
        assert_eq!(answer.status, 404, "{method}");
    }
    for method in ["GET", "DELETE"] {
        let path = format!("/vaults/{}/upload-urls/{}", bob.vault, ann.upload_url);
        assert_eq!(bob.ask(method, &path).send().await.code(), "UPLOAD_URL_UNKNOWN");
    }
    assert_eq!(bob.ask("GET", "/files/ann-secrets%2Fsecret.txt").send().await.status, 404);
    assert_eq!(ann.standing().await, before);
}

#[tokio::test]
async fn each_tenant_lists_only_its_own_resources() {
    let (stage, _dns, _issuer) = start().await;
    let (ann, bob) = (Customer::new(&stage, "ann").await, Customer::new(&stage, "bob").await);
    for customer in [&ann, &bob] {
        for (path, field, thing) in [
            ("/files", "id", customer.file.as_str()),
            ("/sites", "name", customer.name),
            ("/tenants", "name", customer.name),
            ("/domains", "host", &customer.host),
        ] {
            let list = customer.ask("GET", path).send().await.json();
            assert_eq!(list["items"].as_array().map(Vec::len), Some(1), "{list}");
            assert_eq!(list["items"][0][field], thing);
        }
        let vaults = customer.ask("GET", "/vaults").send().await.json();
        let ids: Vec<_> = vaults["items"].as_array().unwrap().iter().map(|it| &it["id"]).collect();
        let site = customer.ask("GET", &format!("/sites/{}", customer.name)).send().await.json();
        assert_eq!(ids, [&json!(customer.vault), &site["vaultId"]]);
        assert_eq!(customer.ask("GET", "/me").send().await.json()["key"]["name"], customer.name);
    }
    let all = stage.ask("GET", "/files").send().await.json();
    assert_eq!(
        all["items"].as_array().map(Vec::len),
        Some(2),
        "whoever is bound to nothing sees all"
    );
}

#[tokio::test]
async fn tenant_cannot_write_to_another_tenants_vault_or_act_as_its_owner() {
    let (stage, _dns, _issuer) = start().await;
    let (ann, bob) = (Customer::new(&stage, "ann").await, Customer::new(&stage, "bob").await);
    let refused = async |asking: Asking<'_>, asked: Value| {
        let answer = asking.header("if-match", "*").json(&asked).send().await;
        (answer.status.as_u16(), answer.code())
    };
    let (own, vault) = (format!("/files/{}", bob.file), format!("/vaults/{}", bob.vault));
    for (method, path, asked, expected) in [
        ("PATCH", &*own, json!({"vault": ann.vault}), (404, "VAULT_UNKNOWN")),
        ("PATCH", &*vault, json!({"owner": "ann"}), (403, "KEY_LIMITED_TO_VAULTS")),
        ("POST", "/vaults", json!({"name": "new", "owner": "ann"}), (403, "KEY_LIMITED_TO_VAULTS")),
        ("POST", "/sites", json!({"name": "new", "owner": "ann"}), (403, "KEY_LIMITED_TO_VAULTS")),
        ("POST", "/invalidate", json!({"owner": "ann"}), (404, "NO_FILES_MATCH")),
        ("POST", "/invalidate", json!({"vault": ann.vault}), (404, "NO_FILES_MATCH")),
        ("POST", "/keys", json!({"name": "new", "scopes": ["*"]}), (403, "KEY_LIMITED_TO_VAULTS")),
    ] {
        let (status, code) = refused(bob.ask(method, path), asked).await;
        assert_eq!((status, &*code), expected, "{method} {path}");
    }
    let counted = bob.ask("POST", "/invalidate").json(&json!({"owner": "ann", "dryRun": true}));
    assert_eq!(counted.send().await.json(), json!({"matched": 0}));
}
