//! Limits for the names in rollups, so that a service with ids in its span names does not slow down the others.
//!
//! Each process counts for itself, from its start. Stored spans keep their names.

use std::borrow::Cow;
use std::hash::{BuildHasher, Hash};
use std::sync::LazyLock;

use foldhash::quality::RandomState;
use foldhash::{HashMap, HashSet};
use regex::bytes::{Captures, Regex};

use super::span::Header;
use crate::frames::DAY;

const OTHER: &[u8] = b"(other)";
const PLACEHOLDER: &[u8] = b"(id)";
const NAMES_PER_SERVICE: usize = 2_000;
const ENVIRONMENTS_PER_TENANT: usize = 100;
/// Beyond its budget, a name needs this many spans. The number doubles with each further twentieth of the budget.
const FREQUENT: u32 = 8;
/// The counts of names beyond the budget begin again at this number, so only names that repeat soon get a row.
const MAX_CANDIDATES: usize = 4_096;
/// Of all services together, which take about 40 MB.
const MAX_NAMES: usize = 2_000_000;

static ID: LazyLock<Regex> = LazyLock::new(|| {
    let uuid = "[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}";
    Regex::new(&format!("(?i-u){uuid}|[a-z]*[0-9][0-9a-z]*")).expect("the pattern is valid")
});

/// What a rollup has instead of a name.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum Form {
    #[default]
    Exact,
    Template,
    Other,
}

impl Form {
    pub fn apply(self, name: Cow<[u8]>) -> Cow<[u8]> {
        match self {
            Self::Exact => name,
            Self::Template => replace_ids(&name).into_owned().into(),
            Self::Other => OTHER.into(),
        }
    }
}

/// The forms of the names of a span.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct Names {
    pub operation: Form,
    pub request: Form,
    pub environment: Form,
}

/// The names that have rows, for each service and day.
#[derive(Default)]
pub struct Budgets {
    hasher: RandomState,
    /// By a hash of the owner, and the day.
    pools: HashMap<(u64, i64), Pool>,
}

/// The hashes of the names of one service, or of the environments of one tenant, in a day.
#[derive(Default)]
struct Pool {
    names: HashSet<u64>,
    /// How many of `names` have ids.
    with_ids: usize,
    candidates: HashMap<u64, u32>,
    is_exceeded: bool,
    was_exceeded_yesterday: bool,
    /// The latest arrival of its spans, in unix nanoseconds.
    used_at: i64,
}

impl Budgets {
    /// Returns how the name of a span or request of a service counts.
    pub fn name(&mut self, span: &Header, name: &[u8]) -> Form {
        let hasher = self.hasher.clone();
        let pool = self.pool((span.tenant(), span.service()), span);
        let hash = hasher.hash_one(name);
        if name.is_empty() || pool.names.contains(&hash) {
            return Form::Exact;
        }
        let template = replace_ids(name);
        if *template != *name {
            // A service that had too many names yesterday gets less room for ids. Some shows when it has been corrected.
            let room = if pool.was_exceeded_yesterday { NAMES_PER_SERVICE / 10 } else { NAMES_PER_SERVICE };
            let has_room = pool.with_ids < room && pool.names.len() < NAMES_PER_SERVICE;
            if pool.admit(hash, has_room, NAMES_PER_SERVICE) {
                pool.with_ids += 1;
                return Form::Exact;
            }
        }
        // Names with ids that came first take no room from those without.
        let has_room = pool.names.len() - pool.with_ids < NAMES_PER_SERVICE;
        let is_admitted = pool.admit(hasher.hash_one(&*template), has_room, NAMES_PER_SERVICE);
        match is_admitted {
            true if *template == *name => Form::Exact,
            true => Form::Template,
            false => Form::Other,
        }
    }

    /// Returns how the environment of a span counts.
    pub fn environment(&mut self, span: &Header) -> Form {
        let name = &*span.scope.resource.environment;
        let hash = self.hasher.hash_one(name);
        let pool = self.pool(span.tenant(), span);
        let has_room = name.is_empty() || pool.names.len() < ENVIRONMENTS_PER_TENANT;
        if pool.admit(hash, has_room, ENVIRONMENTS_PER_TENANT) { Form::Exact } else { Form::Other }
    }

    /// Forgets the days that get no more spans. now: the arrival of a segment.
    pub fn forget_unused(&mut self, now: i64) {
        self.pools.retain(|_, pool| pool.used_at > now - DAY);
        let size = |pool: &Pool| 16 + pool.names.len() + pool.candidates.len();
        if self.pools.values().map(size).sum::<usize>() > MAX_NAMES {
            self.pools.clear();
        }
    }

    fn pool(&mut self, owner: impl Hash, span: &Header) -> &mut Pool {
        let (owner, day) = (self.hasher.hash_one(owner), span.ts / DAY);
        let was_exceeded_yesterday = self.pools.get(&(owner, day - 1)).is_some_and(|pool| pool.is_exceeded);
        let pool = self.pools.entry((owner, day)).or_insert_with(|| Pool { was_exceeded_yesterday, ..Pool::default() });
        pool.used_at = span.scope.resource.frame.received_at;
        pool
    }
}

impl Pool {
    /// Returns whether a name has a row. It gets one if there is room, or once it is frequent.
    fn admit(&mut self, hash: u64, has_room: bool, budget: usize) -> bool {
        if has_room || self.names.contains(&hash) {
            self.names.insert(hash);
            return true;
        }
        self.is_exceeded = true;
        if self.candidates.len() >= MAX_CANDIDATES {
            self.candidates.clear();
        }
        let count = self.candidates.entry(hash).or_default();
        *count += 1;
        let doublings = self.names.len().saturating_sub(budget) / (budget / 20);
        *count >= FREQUENT << doublings.min(24) && self.names.insert(hash)
    }
}

/// Replaces UUIDs, numbers, and words with several digits. Those with one, such as `v2` and `s3`, stay.
fn replace_ids(name: &[u8]) -> Cow<'_, [u8]> {
    ID.replace_all(name, |word: &Captures| {
        let digits = word[0].iter().filter(|byte| byte.is_ascii_digit()).count();
        if digits > 1 || digits == word[0].len() || word[0].len() >= 16 { PLACEHOLDER } else { &word[0] }.to_vec()
    })
}
