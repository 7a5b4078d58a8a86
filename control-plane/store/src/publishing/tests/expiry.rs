//! Expiry warnings, renewals, and expiry itself.

use super::*;
use crate::publishing::expiry::{Cohort, ExpiryTotals, UpcomingExpiry};

on_both!(
    expiry_is_announced_once_and_only_requested_renewals_are_listed,
    blob_with_unknown_end_epoch_is_listed_for_renewal_and_not_expired,
);

async fn expiry_is_announced_once_and_only_requested_renewals_are_listed(on: Backend) {
    for renews in [false, true] {
        let scene = scene(on, renews, false).await;
        for n in 1..=2 {
            scene.upload(&n.to_string(), n, 0).await;
            scene.certify(n, &[(n, ContentId::Blob(blob(n)))], 39 + u32::from(n), 0).await;
        }
        assert_eq!(scene.store.list_cohorts().await.unwrap(), [40, 41].map(Cohort::Certified));
        let told = async |days: u32| {
            // As if it had been stored a day before that.
            let at_ms = now_ms() + (u64::from(days) + 1) * DAY_MS;
            let ending = UpcomingExpiry { epoch: 40, at_ms, days };
            let mut census = ExpiryTotals::new(ending);
            census.add(
                &scene.store.expiry_page(Cohort::Certified(40), None, 10).await.unwrap().blobs(26),
            );
            let told = scene.store.record_expiry_warnings(scene.fence, &census, 1).await.unwrap();
            told.into_iter().map(|files| (files.vault, files.files)).collect::<Vec<_>>()
        };
        let one = vec![("photos".to_owned(), 1)];
        assert_eq!(told(14).await, if renews { vec![] } else { one.clone() });
        assert!(told(14).await.is_empty());
        assert_eq!(told(1).await, one, "whoever is to be stored again should have been");
        assert!(told(1).await.is_empty());

        let renewals =
            scene.store.expiry_page(Cohort::Certified(40), None, 10).await.unwrap().renewals(26);
        assert_eq!(renewals.len(), usize::from(renews));
        for renewal in renewals {
            assert_eq!((renewal.id, renewal.holders[0].epochs), (blob(1), 5));
            let rest = scene
                .store
                .expiry_page(Cohort::Certified(40), Some(&renewal.id), 10)
                .await
                .unwrap();
            assert_eq!(rest.last, None);
        }
        assert_eq!(scene.store.blob_blake3_digest(&blob(1)).await.unwrap(), Some([1; 32]));

        assert_eq!(scene.store.expire_blobs(scene.fence, 40).await.unwrap(), 1);
        assert_eq!(scene.version("1").await.stored.state, VersionState::Expired);
        assert_eq!(scene.version("2").await.stored.state, VersionState::Certified);
    }
}

async fn blob_with_unknown_end_epoch_is_listed_for_renewal_and_not_expired(on: Backend) {
    let scene = scene(on, true, false).await;
    for (n, end_epoch) in [(1, 0), (2, 40), (3, 41)] {
        scene.upload(&n.to_string(), n, 0).await;
        scene.certify(n, &[(n, ContentId::Blob(blob(n)))], end_epoch, 0).await;
    }
    for (end_epoch, n) in [(0, 1), (40, 2)] {
        let renewals = scene
            .store
            .expiry_page(Cohort::Certified(end_epoch), None, 10)
            .await
            .unwrap()
            .renewals(26);
        assert_eq!(renewals.iter().map(|it| it.id).collect::<Vec<_>>(), [blob(n)]);
    }
    assert_eq!(scene.store.expire_blobs(scene.fence, 41).await.unwrap(), 2, "it may be there");
}
