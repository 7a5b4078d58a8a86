//! Who withholds uploaded bytes means all that they are called.

use std::{collections::BTreeSet, sync::Arc};

use wcdn_gossip::frame::SigningKey;
use wcdn_proto::{Change, RemovalTarget};

use super::{copies::cid, *};
use crate::log::{
    Most,
    model::{Action, Request},
};

on_both!(
    block_and_unblock_by_any_id_apply_to_all_aliases,
    block_before_upload_applies_to_the_new_names,
);

/// What edges are told.
pub(super) async fn told(scene: &Scene, action: Action) -> Vec<Change> {
    let (key, most) = (SigningKey::from_seed(&[7; 32]), Most { blocks: 9, pins: 1, keys: 1 });
    let request = Request { action, by: Author::internal("test"), token: None };
    let committed = scene.store.append(&Arc::new(key), most, &[request]).await.unwrap();
    committed.outcomes[0].as_ref().unwrap();
    committed.frames.iter().flat_map(|frame| frame.events().changes.clone()).collect()
}

/// All that is withheld, and why.
pub(super) async fn withheld(scene: &Scene) -> BTreeMap<RemovalTarget, String> {
    let blocks = scene.store.list_blocks(&[], 99).await.unwrap();
    blocks.into_iter().map(|blocked| (blocked.content, blocked.reason)).collect()
}

pub(super) fn block(name: &RemovalTarget) -> Action {
    Action::block(vec![(name.clone(), "law".into())])
}

pub(super) fn for_law(names: &[RemovalTarget]) -> BTreeMap<RemovalTarget, String> {
    names.iter().map(|name| (name.clone(), "law".to_owned())).collect()
}

fn ids(names: &[RemovalTarget]) -> BTreeSet<ContentId> {
    names.iter().map(RemovalTarget::id).collect()
}

async fn block_and_unblock_by_any_id_apply_to_all_aliases(on: Backend) {
    let scene = scene(on, false, true).await;
    for n in 1..=3 {
        scene.upload(&n.to_string(), n, 0).await;
    }
    let patch = ContentId::Patch(QuiltPatchId::new(blob(9), 1, 2).unwrap());
    scene.certify(1, &[(1, ContentId::Blob(blob(1)))], 40, 0).await;
    scene.certify(9, &[(2, patch)], 40, 0).await;
    let own = |n| RemovalTarget::from(ContentId::Blob(blob(n)));
    for names in [
        vec![own(1), RemovalTarget::Ipfs(cid(1))],
        vec![own(2), patch.into(), RemovalTarget::Ipfs(cid(2))],
        // Walrus does not have it yet.
        vec![own(3), RemovalTarget::Ipfs(cid(3))],
        // Nobody knows what else this one is called.
        vec![own(4)],
    ] {
        for said in &names {
            let events = told(&scene, block(said)).await;
            let [Change::Block(blocked)] = &events[..] else { panic!("{events:?}") };
            assert_eq!(blocked.iter().copied().collect::<BTreeSet<_>>(), ids(&names));
            assert_eq!(withheld(&scene).await, for_law(&names));
            let events = told(&scene, Action::Unblock(vec![said.clone()])).await;
            let [Change::Unblock(served)] = &events[..] else { panic!("{events:?}") };
            assert_eq!(served.iter().copied().collect::<BTreeSet<_>>(), ids(&names));
            assert!(withheld(&scene).await.is_empty(), "{said}");
        }
    }
}

async fn block_before_upload_applies_to_the_new_names(on: Backend) {
    let scene = scene(on, false, false).await;
    let (named, own) = (RemovalTarget::Ipfs(cid(1)), ContentId::Blob(blob(1)));
    told(&scene, block(&named)).await;
    assert_eq!(withheld(&scene).await.len(), 1);
    for n in 1..=2 {
        scene.upload(&n.to_string(), n, 0).await;
        let content = ContentId::Blob(blob(n));
        let certification = scene.certification(5, n, &[(n, content)], 40, 0);
        let events = told(&scene, Action::Certify(certification.into())).await;
        let is_blocked =
            matches!(&events[..], [Change::Block(ids), Change::Certified(_), ..] if *ids == [own]);
        assert_eq!(is_blocked, n == 1, "edges hear of it before they hear of the blob: {events:?}");
    }
    assert_eq!(withheld(&scene).await, for_law(&[named, own.into()]));
}
