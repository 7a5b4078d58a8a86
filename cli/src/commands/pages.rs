//! Fetches every page of a list.

use crate::{client::Client, failure::Failure};

/// The API's largest page size.
pub(super) const PAGE_SIZE: u32 = 1_000;

const MAX_PAGES: usize = 10_000;

/// Calls `fetch_page` with each page token. It returns the page's items and the next token.
pub(super) async fn fetch_pages<T>(
    client: &mut Client,
    label: &'static str,
    fetch_page: impl AsyncFn(&mut Client, String) -> Result<(Vec<T>, String), Failure>,
) -> Result<Vec<T>, Failure> {
    let (mut items, mut page_token) = (Vec::new(), String::new());
    for _ in 0..MAX_PAGES {
        let (page, next_page_token) = fetch_page(client, page_token).await?;
        items.extend(page);
        if next_page_token.is_empty() {
            return Ok(items);
        }
        page_token = next_page_token;
    }
    client.present(label, None, "no last page")
}
