//! Access decisions for each mode and credential.

use wcdn_types::link::SignedUrlScope;

use super::*;

const END: u64 = 2_000;

/// What a link and a key are worth: `None` if none is shown.
fn decided(
    access: Access,
    link: Option<Result<(), LinkRefused>>,
    key: Option<NameResolution<u64>>,
) -> Result<ControlFlow<KeyId, ResponseAudience>, AccessDenied> {
    let good = Link {
        until_s: END,
        key: 1,
        covers: SignedUrlScope::File,
        is_head_only: false,
        network: None,
    };
    let link = link.map(|link| link.map(|()| good));
    decide_access(access, link, || Some((id(), key?)))
}

fn id() -> KeyId {
    "0000000001".parse().unwrap()
}

#[test]
fn only_an_expired_signed_url_reports_its_expiry_time() {
    let link = Some("1798761600~1~f~signature");
    let expired = AccessDenied::Link(LinkRefused::Ended);
    assert_eq!(
        expired.with_expiry(link).to_string(),
        "the signed URL expired at 2027-01-01T00:00:00Z; request a new one"
    );
    assert_eq!(expired.with_expiry(Some("18446744073709551615~1~f~signature")), expired);
    let modified = AccessDenied::Link(LinkRefused::Changed);
    assert_eq!(modified.with_expiry(link), modified);
}

#[test]
fn access_depends_on_the_vault_and_the_credentials() {
    const EVERYBODY: Result<ControlFlow<KeyId, ResponseAudience>, AccessDenied> =
        Ok(ControlFlow::Continue(ResponseAudience::Public));
    let until = |until_ms| Ok(ControlFlow::Continue(ResponseAudience::PrivateUntil(until_ms)));
    let ended = Some(Err(LinkRefused::Ended));
    let good = Some(Ok(()));
    let link_ended = Err(AccessDenied::Link(LinkRefused::Ended));
    let reads = || Some(NameResolution::Found(7));
    for (access, link, key, expected) in [
        (Access::Public, None, None, EVERYBODY),
        (Access::Public, ended, Some(NameResolution::NotFound), EVERYBODY),
        (Access::Key, None, None, Err(AccessDenied::NoKey)),
        (Access::Key, None, reads(), until(7)),
        (Access::Key, None, Some(NameResolution::NotFound), Err(AccessDenied::Key)),
        (Access::Key, None, Some(NameResolution::Unknown), Ok(ControlFlow::Break(id()))),
        (Access::Key, good, Some(NameResolution::NotFound), until(END * 1_000)),
        (Access::Key, ended, reads(), until(7)),
        (Access::Key, ended, Some(NameResolution::NotFound), link_ended.clone()),
        (Access::Key, ended, None, link_ended.clone()),
        (Access::Private, None, reads(), Err(AccessDenied::NoLink)),
        (Access::Private, good, None, until(END * 1_000)),
        (Access::Private, ended, reads(), link_ended),
        (Access::Unspecified, good, reads(), Err(AccessDenied::Nobody)),
    ] {
        assert_eq!(decided(access, link, key.clone()), expected, "{access:?} {link:?} {key:?}");
    }
}
