//! The file that a website serves at a path, found with the same rules that edges apply.

use std::time::Duration;

use http::StatusCode;
use tokio::time::Instant;
use wcdn_crypto::content::Decryptor;
use wcdn_proto::{RemovalTarget, link::SignedUrlScope, pb::edge::v1::Ask};
use wcdn_site::{HEADERS, MAX_FILE, PathResolution, REDIRECTS, Rules, Step};
use wcdn_store::vaults::model::VaultId;

use super::{ResolveError, UrlParts, UrlResolver, percent_decode_utf8, split_query};
use crate::{
    fleet::tracker::State,
    purge::ops::urls::address::{MAX_REDIRECTS, REDIRECTS_ELSEWHERE, TOO_MANY_REDIRECTS},
    refusal::Refusal,
};

/// Number of edges that are queried for a rule file, one after the other.
const MAX_EDGE_ATTEMPTS: usize = 3;

/// Timeout for reading a rule file from one edge.
const READ_TIMEOUT: Duration = Duration::from_secs(3);

impl UrlResolver<'_> {
    /// Returns the content that a viewer gets, after rewrites and redirects. An error page does not count: a takedown of a missing
    /// page must not block the site's `404.html`.
    pub(super) async fn resolve_site_content(
        &mut self,
        vault: &VaultId,
        url: &UrlParts,
        covers: Option<SignedUrlScope>,
    ) -> Result<Option<RemovalTarget>, ResolveError> {
        let rules = match self.rules.take() {
            Some((cached_vault, rules)) if cached_vault == *vault => rules,
            _ => self.fetch_redirect_rules(vault).await?,
        };
        let found = self.follow_redirects(vault, &rules, url, covers).await;
        self.rules = Some((vault.clone(), rules));
        found
    }

    async fn follow_redirects(
        &self,
        vault: &VaultId,
        rules: &Rules,
        url: &UrlParts,
        covers: Option<SignedUrlScope>,
    ) -> Result<Option<RemovalTarget>, ResolveError> {
        let (mut path, mut query) = (url.name.clone(), url.query.clone());
        // A signed folder URL serves nothing outside its folder.
        let depth = if let Some(SignedUrlScope::Folder(depth)) = covers { depth } else { 0 };
        let folder: String =
            url.name.split('/').take(depth.into()).flat_map(|part| [part, "/"]).collect();
        for _ in 0..=MAX_REDIRECTS {
            let (mut search, mut found) =
                (PathResolution::new(rules, &path, query.as_deref()).with_folder_objects(), None);
            let to = loop {
                match search.next(found.is_some()) {
                    Step::Look(name) => {
                        let is_served =
                            name.starts_with(&folder) && ![REDIRECTS, HEADERS].contains(&&*name);
                        let exists = is_served
                            && self.find_file_content(vault, &name, None).await?.is_some();
                        found = exists.then_some(name);
                    }
                    Step::Serve(StatusCode::OK) => {
                        let name = found.unwrap_or_default();
                        return Ok(self
                            .find_file_content(vault, &name, url.requested_file_version())
                            .await?);
                    }
                    Step::Serve(_) | Step::Nothing => return Ok(None),
                    Step::Redirect { to, .. } => break to,
                }
            };
            let to = to.split('#').next().and_then(|to| to.strip_prefix('/'));
            let (next, next_query) = split_query(to.ok_or(REDIRECTS_ELSEWHERE)?);
            (path, query) =
                (percent_decode_utf8(next).ok_or("redirects to an invalid path")?, next_query);
        }
        Err(TOO_MANY_REDIRECTS.into())
    }

    /// Parses the stored bytes of the site's `_redirects` file, which may be encrypted.
    async fn parse_stored_rules(
        &self,
        vault: &VaultId,
        stored: &[u8],
    ) -> Result<Rules, ResolveError> {
        const CHANGED: &str =
            "depends on the site's _redirects file, which has just changed; retry";
        let store = &self.records.store;
        let names = store.in_time(store.resolve_file_paths(vault, &[REDIRECTS.to_owned()])).await?;
        let Some(encryption) = names.first().and_then(wcdn_proto::Name::encryption) else {
            return Ok(Rules::parse(stored, b""));
        };
        let key =
            store.in_time(store.content_key(vault, &encryption.key_id)).await?.ok_or(CHANGED)?;
        let key = self.records.master_key.unwrap_key(&key)?.payload_key();
        let mut decryptor = Decryptor::new(key, encryption.size, 0..encryption.size);
        let chunks =
            usize::try_from(decryptor.needed().start).ok().and_then(|start| stored.get(start..));
        Ok(Rules::parse(&decryptor.update(chunks.unwrap_or_default()).map_err(|_| CHANGED)?, b""))
    }

    /// Reads the site's `_redirects` file through an edge, which has verified its bytes.
    pub(in crate::purge::ops::urls) async fn fetch_redirect_rules(
        &self,
        vault: &VaultId,
    ) -> Result<Rules, ResolveError> {
        let store = &self.records.store;
        let pending = store.in_time(store.pending_for_name(vault, REDIRECTS)).await?;
        if let Some(upload) = pending.and_then(|(_, details)| details.upload) {
            if upload.size > MAX_FILE as u64 {
                return Ok(Rules::default());
            }
            // If the entry is gone, the file has just been certified.
            if let Ok(redirects) =
                self.context.spool.read_range(&upload.entry, 0..upload.size).await
            {
                return self.parse_stored_rules(vault, &redirects).await;
            }
        }
        let file = store.in_time(store.content_for_name(vault, REDIRECTS, None)).await;
        let Some((content, true)) = file.map_err(Refusal::from)? else {
            return Ok(Rules::default());
        };
        let mut nodes = self.context.nodes.tracker.lock().nodes(Instant::now());
        nodes.retain(|node| node.has_session && node.state != State::Lost);
        // A retry then reaches other edges, in case these are too old to respond.
        rand::seq::SliceRandom::shuffle(&mut nodes[..], &mut rand::rng());
        for node in nodes.iter().take(MAX_EDGE_ATTEMPTS) {
            let request =
                Ask { content: content.id().to_vec().into(), read_rules: true, ..Ask::default() };
            let response =
                self.context.nodes.sessions.request(&node.who.node, request, READ_TIMEOUT).await;
            if let Some(redirects) = response.ok().and_then(|response| response.rules) {
                return self.parse_stored_rules(vault, &redirects).await;
            }
        }
        Err("depends on the site's _redirects file, and no edge returned that file; \
             retry, or use the blob ID that `wcdn files show VAULT/NAME` prints"
            .into())
    }
}
