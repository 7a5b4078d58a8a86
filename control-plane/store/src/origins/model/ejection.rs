//! Who is ejected for all edges, and who returns: pure.
//!
//! An origin should be ejected if it sent wrong bytes to the control plane itself, or gave it no proper
//! answer for some rounds while no region says that it is served. It stays so until it has proved to be
//! well. Of those that should be, liars come first, then those that are ejected already; and never so many
//! are that fewer than half of the pool, by number or by weight, would be left: what cannot be ejected is
//! asked after others all the same, by edges that know it. Who was ejected by hand counts as gone, and
//! returns by hand.

use std::collections::BTreeSet;

use wcdn_proto::pb::edge::v1::{Origin, OriginPool};

/// An aggregator of the pool, and what should become of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Candidate {
    pub name: String,
    /// Why it should be ejected; none if it should not.
    pub guilt: Option<EjectionReason>,
    /// For people.
    pub reason: String,
}

/// Why an origin should be ejected, the worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum EjectionReason {
    /// It lied to the control plane itself.
    Lied,
    /// It gives no proper answer.
    Dead,
}

/// What was done to a pool.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Ejections {
    pub ejected: Vec<String>,
    pub returned: Vec<String>,
    /// Who should be ejected and could not be.
    pub spared: Vec<String>,
}

/// The weight of an origin whose weight is not given.
const DEFAULT_WEIGHT: u32 = 100;

impl Ejections {
    /// Whether nothing was done.
    pub fn is_empty(&self) -> bool {
        self.ejected.is_empty() && self.returned.is_empty()
    }

    /// Takes in what was done later.
    pub fn add(&mut self, later: Self) {
        self.ejected.extend(later.ejected);
        self.returned.extend(later.returned);
        self.spared = later.spared;
    }

    /// Ejects and returns aggregators of a pool.
    pub fn apply(pool: &mut OriginPool, candidates: &[Candidate]) -> Self {
        let (wanted, spared) = choose(pool, candidates);
        let mut ejections = Self { spared, ..Self::default() };
        for origin in &mut pool.origins {
            if is_by_hand(origin) {
                continue;
            }
            let is_wanted = wanted.contains(origin.name.as_str());
            match (origin.ejected, is_wanted) {
                (false, true) => {
                    let case = candidates.iter().find(|case| case.name == origin.name);
                    origin.reason = case.map(|case| case.reason.clone()).unwrap_or_default();
                    ejections.ejected.push(origin.name.clone());
                }
                (true, false) => {
                    origin.reason.clear();
                    ejections.returned.push(origin.name.clone());
                }
                _ => continue,
            }
            (origin.ejected, origin.automatic) = (is_wanted, is_wanted);
        }
        ejections
    }
}

fn is_by_hand(origin: &Origin) -> bool {
    origin.ejected && !origin.automatic
}

fn weight(origin: &Origin) -> u64 {
    u64::from(if origin.weight == 0 { DEFAULT_WEIGHT } else { origin.weight })
}

/// Who is to be ejected by itself, and who would be if there were more of them.
fn choose<'a>(pool: &OriginPool, candidates: &'a [Candidate]) -> (BTreeSet<&'a str>, Vec<String>) {
    let find = |name: &str| pool.origins.iter().find(|origin| origin.name == name);
    let mut guilty: Vec<(EjectionReason, bool, &Candidate)> = candidates
        .iter()
        .filter_map(|case| {
            let origin = find(&case.name).filter(|origin| !is_by_hand(origin))?;
            Some((case.guilt?, !origin.ejected, case))
        })
        .collect();
    guilty.sort_by_key(|(guilt, is_new, _)| (*guilt, *is_new));
    let all = Share::of(&pool.origins);
    let by_hand: Vec<Origin> =
        pool.origins.iter().filter(|origin| is_by_hand(origin)).cloned().collect();
    let mut left = all.minus(&Share::of(&by_hand));
    let (mut wanted, mut spared) = (BTreeSet::new(), Vec::new());
    for (_, _, case) in guilty {
        let own = find(&case.name).map(std::slice::from_ref).unwrap_or_default();
        let without = left.minus(&Share::of(own));
        if without.is_half_of(&all) {
            left = without;
            wanted.insert(case.name.as_str());
        } else {
            spared.push(case.name.clone());
        }
    }
    (wanted, spared)
}

/// A part of a pool.
#[derive(Debug, Clone, Copy)]
struct Share {
    count: u64,
    weight: u64,
}

impl Share {
    fn of(origins: &[Origin]) -> Self {
        Self { count: origins.len() as u64, weight: origins.iter().map(weight).sum() }
    }

    fn minus(self, other: &Self) -> Self {
        Self {
            count: self.count.saturating_sub(other.count),
            weight: self.weight.saturating_sub(other.weight),
        }
    }

    fn is_half_of(self, all: &Self) -> bool {
        self.count > 0 && self.count * 2 >= all.count && self.weight * 2 >= all.weight
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn origin(name: &str) -> Origin {
        Origin { name: name.to_owned(), ..Origin::default() }
    }

    fn pool(names: &[&str]) -> OriginPool {
        let origins = names.iter().map(|name| origin(name)).collect();
        OriginPool { origins, ..OriginPool::default() }
    }

    fn case(name: &str, guilt: Option<EjectionReason>) -> Candidate {
        Candidate { name: name.to_owned(), guilt, reason: format!("{name} did") }
    }

    const LIED: Option<EjectionReason> = Some(EjectionReason::Lied);
    const DEAD: Option<EjectionReason> = Some(EjectionReason::Dead);

    #[test]
    fn faulty_origin_is_ejected_with_a_reason_and_restored_on_recovery() {
        let mut pool = pool(&["a", "b", "c"]);
        let ejections = Ejections::apply(&mut pool, &[case("a", LIED), case("b", None)]);
        assert_eq!(ejections.ejected, ["a"]);
        let ejected = &pool.origins[0];
        assert!(ejected.ejected && ejected.automatic && ejected.reason == "a did");
        assert!(Ejections::apply(&mut pool, &[case("a", LIED)]).is_empty());
        let ejections = Ejections::apply(&mut pool, &[case("a", None)]);
        assert_eq!(ejections.returned, ["a"]);
        assert_eq!(pool.origins[0], origin("a"));
    }

    #[test]
    fn at_most_half_are_ejected_and_corrupt_origins_go_before_dead_ones() {
        let mut pool = pool(&["a", "b", "c", "d"]);
        let dead = [case("a", DEAD), case("b", DEAD), case("c", DEAD)];
        let ejections = Ejections::apply(&mut pool, &dead);
        assert_eq!((ejections.ejected.len(), ejections.spared), (2, vec!["c".to_owned()]));
        let and_a_liar = [case("a", DEAD), case("b", DEAD), case("c", DEAD), case("d", LIED)];
        let ejections = Ejections::apply(&mut pool, &and_a_liar);
        assert_eq!(
            (ejections.ejected, ejections.returned),
            (vec!["d".to_owned()], vec!["b".to_owned()])
        );
        assert_eq!(ejections.spared, ["b", "c"]);
    }

    #[test]
    fn ejection_keeps_half_of_the_total_weight() {
        let mut pool = pool(&["a", "b", "c"]);
        pool.origins[0].weight = 1_000;
        let ejections = Ejections::apply(&mut pool, &[case("a", LIED)]);
        assert_eq!((ejections.ejected.len(), ejections.spared), (0, vec!["a".to_owned()]));
        let ejections = Ejections::apply(&mut pool, &[case("b", LIED)]);
        assert_eq!(ejections.ejected, ["b"]);
    }

    #[test]
    fn only_origin_is_never_ejected() {
        let mut pool = pool(&["a"]);
        assert_eq!(Ejections::apply(&mut pool, &[case("a", LIED)]).spared, ["a"]);
    }

    #[test]
    fn manually_ejected_origin_needs_manual_restore_and_counts_as_down() {
        let mut pool = pool(&["a", "b", "c", "d"]);
        (pool.origins[0].ejected, pool.origins[0].reason) = (true, "by hand".to_owned());
        let before = pool.origins[0].clone();
        let candidates = [case("a", None), case("b", LIED), case("c", LIED)];
        let ejections = Ejections::apply(&mut pool, &candidates);
        assert_eq!(
            (ejections.ejected, ejections.spared),
            (vec!["b".to_owned()], vec!["c".to_owned()])
        );
        assert_eq!(pool.origins[0], before);
    }

    proptest! {
        #[test]
        fn ejection_keeps_half_of_the_pool_and_is_idempotent(
            given in prop::collection::vec(
                (0_u32..4, prop::option::of(any::<bool>()), any::<bool>(), any::<bool>()),
                1..12,
            ),
        ) {
            let mut pool = OriginPool::default();
            let mut candidates = Vec::new();
            for (n, (weight, guilt, ejected, automatic)) in given.iter().enumerate() {
                let name = format!("o{n}");
                let automatic = *automatic && *ejected;
                let weight = weight * 300;
                pool.origins.push(Origin { weight, ejected: *ejected, automatic, ..origin(&name) });
                let guilt = guilt.map(|lied| if lied { EjectionReason::Lied } else { EjectionReason::Dead });
                candidates.push(case(&name, guilt));
            }
            let by_hand = |pool: &OriginPool| -> Vec<Origin> {
                pool.origins.iter().filter(|origin| is_by_hand(origin)).cloned().collect()
            };
            let before = by_hand(&pool);
            let ejections = Ejections::apply(&mut pool, &candidates);
            prop_assert_eq!(by_hand(&pool), before.clone());
            let left: Vec<Origin> =
                pool.origins.iter().filter(|origin| !origin.ejected).cloned().collect();
            let all = Share::of(&pool.origins);
            let is_enough = Share::of(&left).is_half_of(&all);
            let is_untouched = left.len() + before.len() == pool.origins.len();
            prop_assert!(is_enough || is_untouched, "{pool:?} after {ejections:?}");
            prop_assert!(Ejections::apply(&mut pool, &candidates).is_empty());
        }
    }
}
