//! The schedule of an API key's rotations, and their retries.

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    keys::{
        api_key::ApiKeyHash,
        model::{Rotation, Settings},
    },
    now_ms,
};

use crate::{records::Records, refusal::Refusal};

/// Maximum rotation interval: ten years.
const MAX_DAYS: u32 = 3_650;

/// Allowance for the clock of another replica, which may have handled a rotation's first attempt.
const CLOCK_SKEW_MS: u64 = 5_000;

/// Time that a caller needs to notice a lost response, and to rotate again with its old secret.
const RECOVERY_MS: u64 = 60_000;

/// Applies the request's rotation schedule to `settings`. Fields that an older client omits keep their previous values.
///
/// # Errors
/// The interval is too long, or expiry is requested without an interval.
pub(super) fn apply_schedule(
    settings: Settings,
    requested: &admin::KeySettings,
    before: Option<&Settings>,
) -> Result<Settings, Refusal> {
    let previous = before.map(|before| before.rotation).unwrap_or_default();
    let every_days = requested.rotate_every_days.unwrap_or(previous.every_days);
    if every_days > MAX_DAYS {
        let problem = format!("is {every_days}; the maximum is {MAX_DAYS} days");
        return Err(Refusal::invalid("rotate_every_days", problem));
    }
    if every_days == 0 && requested.ends_if_not_rotated == Some(true) {
        let problem = "requires a rotation interval (rotate_every_days)";
        return Err(Refusal::invalid("ends_if_not_rotated", problem));
    }
    let expires = every_days > 0 && requested.ends_if_not_rotated.unwrap_or(previous.ends);
    let rotation = Rotation { every_days, ends: expires };
    let settings = Settings { rotation, ..settings };
    Ok(match before {
        // The schedule is unchanged, so keep the expiry that it set.
        Some(before) if expires && previous == rotation => {
            Settings { expires_at_ms: before.expires_at_ms, ..settings }
        }
        _ => settings.rotated(now_ms()),
    })
}

/// Checks that a caller that rotates its own key without an idempotency key keeps access if the response is lost.
///
/// # Errors
/// The grace period, which ends at `until_ms`, is too short.
pub(super) fn check_is_recoverable(until_ms: u64) -> Result<(), Refusal> {
    if until_ms <= now_ms() + RECOVERY_MS {
        let problem = "is required to rotate your own key with a grace period of a minute or less, \
                       because a lost response would lock you out; send a random UUID";
        return Err(Refusal::invalid("Idempotency-Key", problem));
    }
    Ok(())
}

/// Returns whether an earlier request has already made this derived secret the key's current one. `until_ms` is the end of the
/// requested grace period.
///
/// # Errors
/// The secret has ended since, or the earlier request asked for a longer grace period.
pub(super) async fn is_retry(
    records: &Records,
    derived: &ApiKeyHash,
    until_ms: u64,
) -> Result<bool, Refusal> {
    let store = &records.store;
    let Some(earlier) = store.in_time(store.presented(derived)).await? else { return Ok(false) };
    if earlier.until_ms.is_some() || earlier.key.previous_until_ms > until_ms + CLOCK_SKEW_MS {
        let problem = "was already used for another rotation of this key; use a new one";
        return Err(Refusal::invalid("Idempotency-Key", problem));
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn given(days: Option<u32>, ends: Option<bool>) -> admin::KeySettings {
        let (rotate_every_days, ends_if_not_rotated) = (days, ends);
        admin::KeySettings { rotate_every_days, ends_if_not_rotated, ..Default::default() }
    }

    #[test]
    fn rotation_keeps_omitted_settings_and_the_schedule() {
        let asked = Settings::unrestricted;
        let made = apply_schedule(asked(), &given(Some(30), Some(true)), None).unwrap();
        let month_ms = 30 * 86_400_000;
        assert!(made.expires_at_ms.abs_diff(now_ms() + month_ms) < 60_000);
        let before = Settings { expires_at_ms: 7, ..made };
        let same = apply_schedule(asked(), &given(None, None), Some(&before)).unwrap();
        assert_eq!((same.rotation, same.expires_at_ms), (before.rotation, 7));
        let longer = apply_schedule(asked(), &given(Some(60), None), Some(&before)).unwrap();
        assert!(longer.rotation.ends && longer.expires_at_ms > now_ms() + month_ms);
        let never = apply_schedule(asked(), &given(Some(0), None), Some(&before)).unwrap();
        assert_eq!((never.rotation, never.expires_at_ms), (Rotation::default(), 0));
        assert!(apply_schedule(asked(), &given(None, Some(true)), None).is_err());
        assert!(apply_schedule(asked(), &given(Some(9_999), None), None).is_err());
    }
}
