//! The queries that this node has lately refused because of secrets. An application that starts without its configuration does
//! not listen to it, so nothing else shows it.

use std::net::IpAddr;

use quick_cache::sync::Cache;
use rollcall_api_types::naming::{Problem, ProblemKind};
use rollcall_api_types::{Name, Time};
use rollcall_core::{ConfigurationKey, Millis, Now};
use rollcall_node::rights::Identity;

/// Largest number of pairs of a configuration and a caller that are kept.
const CAPACITY: usize = 1_024;
/// Time for which a refusal is a problem. The alert `RollcallSecretsRefused` has the same.
const PROBLEM_TTL: Millis = Millis::secs(15 * 60);

/// The refusals of one caller. Times are monotonic.
#[derive(Clone, Copy)]
struct Series {
    first: Millis,
    last: Millis,
    count: usize,
}

impl Series {
    fn is_recent(self, now: Now) -> bool {
        now.mono.since(self.last) < PROBLEM_TTL
    }
}

/// The refusals by configuration and caller.
pub(crate) struct RefusedQueries(Cache<(ConfigurationKey, String), Series>);

impl RefusedQueries {
    pub(crate) fn new() -> Self {
        RefusedQueries(Cache::new(CAPACITY))
    }

    #[cold]
    pub(crate) fn note(&self, key: &ConfigurationKey, caller: &Identity, from: IpAddr, now: Now) {
        let id = (key.clone(), format!("{caller} at {from}"));
        let former = self.0.get(&id).filter(|series| series.is_recent(now));
        let series = Series {
            first: former.map_or(now.mono, |former| former.first),
            last: now.mono,
            count: former.map_or(1, |former| former.count + 1),
        };
        self.0.insert(id, series);
    }

    pub(crate) fn problems(&self, is_wanted: impl Fn(&ConfigurationKey) -> bool, now: Now) -> Vec<Problem> {
        self.0
            .iter()
            .filter(|((key, _), series)| series.is_recent(now) && is_wanted(key))
            .map(|((key, caller), series)| Problem {
                subject: Some(Name::new(key.namespace(), key.group(), key.data_id())),
                message: Some(caller),
                since: Some(Time(now.wall.since(now.mono.since(series.first)).0)),
                count: Some(series.count),
                ..Problem::new(ProblemKind::SecretsRefused)
            })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_a_problem_until_a_quarter_of_an_hour_after_the_last_one() {
        let refused = RefusedQueries::new();
        let at = |minute: u64| Now {
            mono: Millis::secs(minute * 60),
            ..Now::default()
        };
        let key = ConfigurationKey::new("public", "G", "a");
        let note = |minute| refused.note(&key, &Identity::default(), [127, 0, 0, 1].into(), at(minute));
        let count = |minute| refused.problems(|_| true, at(minute)).pop()?.count;
        note(0);
        note(10);
        assert_eq!([24, 25].map(count), [Some(2), None]);
        note(30);
        assert_eq!(count(30), Some(1));
    }
}
