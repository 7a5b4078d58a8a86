//! The review of an upload, by the library that the real control plane uses.

use tonic::Status;
use wcdn_proto::pb::admin::v1::{self as admin, ReviewUploadRequest, ReviewUploadResponse};
use wcdn_site::{
    HEADERS,
    review::{
        Acceptance, PathSet, Risk, RiskKind,
        upload::{Destination, UploadedFile},
    },
};

use super::Service;

impl Service {
    /// Treats every vault as public, also one that was not created.
    pub(super) fn review(
        &self,
        request: &ReviewUploadRequest,
    ) -> Result<ReviewUploadResponse, Status> {
        if self.state().shelf.lacks_review {
            return Err(Status::unimplemented("as in the previous release"));
        }
        let is_website = self.state().vaults.iter().any(|it| it.name == request.vault && it.site);
        let destination = Destination { is_public: true, is_encrypted: false, is_website };
        let files = request.files.iter().map(|file| UploadedFile {
            name: &file.name,
            size: file.size,
            content: if file.name == HEADERS {
                &request.headers[..]
            } else {
                &request.redirects[..]
            },
        });
        let kinds = RiskKind::ACCEPTED_BY_KIND.into_iter();
        let acceptance = Acceptance {
            paths: PathSet::new(&request.allow),
            kinds: kinds
                .filter(|kind| request.accept.iter().any(|it| it == kind.as_str()))
                .collect(),
        };
        let review = destination
            .review(&Vec::from_iter(files), &acceptance, &|| true)
            .map_err(|cause| Status::failed_precondition(cause.to_string()))?;
        let risks = review.risks.iter().map(to_wire).collect();
        Ok(ReviewUploadResponse {
            review: Some(admin::Review { risks, ..admin::Review::default() }),
            warnings: review.warnings,
            is_exposed: true,
        })
    }
}

fn to_wire(risk: &Risk) -> admin::Risk {
    let (field, value) = risk.remedy();
    admin::Risk {
        kind: risk.kind.as_str().to_owned(),
        subject: risk.subject.clone(),
        message: risk.message.clone(),
        field: field.to_owned(),
        value: value.to_owned(),
    }
}
