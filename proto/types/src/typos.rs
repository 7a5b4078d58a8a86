//! Edit distance, for suggesting the name that a user meant.

/// Returns whether at most `edits` insertions, deletions, replacements or swaps of neighbors make two names equal.
///
/// The cost grows fourfold with each edit, so keep `edits` small.
pub fn is_within<T: PartialEq>(one: &[T], other: &[T], edits: usize) -> bool {
    if one.len().abs_diff(other.len()) > edits {
        return false;
    }
    let Some(start) = one.iter().zip(other).position(|(a, b)| a != b) else { return true };
    let Some(edits) = edits.checked_sub(1) else { return false };
    let one = &one[start..];
    let other = &other[start..];
    let is_swap = one.get(1) == other.first() && one.first() == other.get(1);
    is_within(&one[1..], &other[1..], edits)
        || is_within(&one[1..], other, edits)
        || is_within(one, &other[1..], edits)
        || (is_swap && is_within(&one[2..], &other[2..], edits))
}
