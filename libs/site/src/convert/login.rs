//! Recognizes rules that send viewers without credentials to a login page.

pub(super) fn is_page(target: &str) -> bool {
    mentions(target, "login signin sign-in auth. auth/ password denied forbidden /401 /403 /404")
}

/// Returns whether a cookie, header or query parameter with this name may hold a credential.
pub(super) fn is_credential(name: &str) -> bool {
    mentions(name, "auth session token jwt pass logged login access secret")
}

pub(super) fn is_mentioned(text: &str) -> bool {
    is_page(text) || is_credential(text)
}

/// Returns whether JSON, which may be invalid, has a condition such as `"type": "cookie"`.
pub(super) fn has_condition(json: &str) -> bool {
    let compact: String = json.chars().filter(|c| c.is_alphanumeric() || *c == ':').collect();
    mentions(&compact, "type:cookie type:header type:query")
}

fn mentions(text: &str, words: &str) -> bool {
    let text = text.to_ascii_lowercase();
    words.split(' ').any(|word| text.contains(word))
}
