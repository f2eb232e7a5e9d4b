//! The levels of the log, by module. They can change while the process runs.

use std::collections::BTreeMap;
use std::fmt;

use parking_lot::Mutex;
use tracing_subscriber::filter::ParseError;
use tracing_subscriber::{EnvFilter, reload};

use super::program_target::{PROGRAM, expand_program_target};

/// Names that tools for Nacos use for parts of a server, with the modules of this server.
const KNOWN: [(&str, &str); 6] = [
    ("ROOT", PROGRAM),
    ("naming-main", PROGRAM),
    ("naming-push", "rollcall_runtime::udp_push"),
    ("naming-distro", "rollcall_peer"),
    ("core-distro", "rollcall_peer"),
    ("core-cluster", "rollcall_peer"),
];
/// Start of the names of all modules of Rollcall.
const OWN: &str = "rollcall_";
/// All levels.
const LEVELS: [&str; 6] = ["off", "error", "warn", "info", "debug", "trace"];
/// Largest number of modules with a separate level.
const MAX_SET: usize = 64;

/// Reason why a level cannot be set.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum LevelError {
    /// There is no such level.
    #[error("'logLevel' must be one of off, error, warn, info, debug and trace, not '{0}'")]
    NoLevel(String),
    /// The name is no legal name of a module.
    #[error("'logName' '{0}' is no name of a module: letters, digits, '_' and '::' only")]
    BadName(String),
    /// Too many modules have a separate level.
    #[error("{MAX_SET} modules have levels of their own already")]
    TooMany,
    /// The log does not accept the new filter.
    #[error("the log cannot be changed: {0}")]
    Fixed(String),
}

type Apply = Box<dyn Fn(EnvFilter) -> Result<(), reload::Error> + Send + Sync>;

/// The levels of the log of this process.
pub struct LogLevels {
    /// The filter of the settings.
    base: String,
    set: Mutex<BTreeMap<String, &'static str>>,
    apply: Apply,
}

impl fmt::Debug for LogLevels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LogLevels")
            .field("base", &self.base)
            .field("set", &self.set)
            .finish_non_exhaustive()
    }
}

impl LogLevels {
    /// Creates the levels with the filter `base`. `apply` sets the filter of the log.
    pub fn new(
        base: impl Into<String>,
        apply: impl Fn(EnvFilter) -> Result<(), reload::Error> + Send + Sync + 'static,
    ) -> Self {
        LogLevels {
            base: base.into(),
            set: Mutex::default(),
            apply: Box::new(apply),
        }
    }

    /// Sets the level of a module until the process ends. `name` is the name of the module, or a name that tools for
    /// Nacos use. Other names have no effect.
    ///
    /// # Errors
    /// The level or the name is refused.
    pub fn set(&self, name: &str, level: &str) -> Result<(), LevelError> {
        let lower = level.to_ascii_lowercase();
        let known = LEVELS.into_iter().find(|known| *known == lower);
        let level = known.ok_or_else(|| LevelError::NoLevel(level.to_owned()))?;
        let part = KNOWN.iter().find(|(known, _)| *known == name);
        let module = match part {
            Some((_, module)) => *module,
            None if name.starts_with(OWN) => name,
            None => return Ok(()),
        };
        let is_of_module = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | ':');
        if !module.chars().all(is_of_module) {
            return Err(LevelError::BadName(name.to_owned()));
        }
        let mut set = self.set.lock();
        if set.len() >= MAX_SET && !set.contains_key(module) {
            return Err(LevelError::TooMany);
        }
        let former = set.insert(module.to_owned(), level);
        let result = match self.filter(&set) {
            Ok(filter) => (self.apply)(filter).map_err(|error| LevelError::Fixed(error.to_string())),
            Err(error) => Err(LevelError::Fixed(error.to_string())),
        };
        if result.is_err() {
            match former {
                Some(former) => set.insert(module.to_owned(), former),
                None => set.remove(module),
            };
        }
        result
    }

    /// The filter of the settings, followed by the levels that were set.
    pub fn text(&self) -> String {
        self.text_with(&self.set.lock())
    }

    fn text_with(&self, set: &BTreeMap<String, &'static str>) -> String {
        let mut text = self.base.clone();
        for (module, level) in set {
            text.push_str(&format!(",{module}={level}"));
        }
        text
    }

    fn filter(&self, set: &BTreeMap<String, &'static str>) -> Result<EnvFilter, ParseError> {
        expand_program_target(&self.text_with(set)).parse()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    /// Levels that store each new filter as text.
    fn levels() -> (LogLevels, Arc<Mutex<Vec<String>>>) {
        let applied = Arc::new(Mutex::new(Vec::new()));
        let to = applied.clone();
        let levels = LogLevels::new("info", move |filter| {
            to.lock().push(filter.to_string());
            Ok(())
        });
        (levels, applied)
    }

    #[test]
    fn each_part_has_the_level_that_was_set_last() {
        let (levels, applied) = levels();
        levels.set("naming-main", "DEBUG").unwrap();
        levels.set("rollcall_runtime::udp_push", "trace").unwrap();
        levels.set("naming-main", "warn").unwrap();
        let last = applied.lock().last().unwrap().clone();
        for part in ["info", "rollcall_server=warn", "rollcall_runtime::udp_push=trace"] {
            assert!(last.contains(part), "{last}");
        }
        assert!(!last.contains("debug"), "{last}");
    }

    #[test]
    fn a_name_without_a_counterpart_changes_nothing() {
        let (levels, applied) = levels();
        assert_eq!(levels.set("core-auth", "INFO"), Ok(()));
        assert!(applied.lock().is_empty());
    }

    #[test]
    fn what_cannot_be_is_refused_and_changes_nothing() {
        let (levels, applied) = levels();
        let refused = levels.set("naming-main", "loud");
        assert_eq!(refused, Err(LevelError::NoLevel("loud".into())));
        let refused = levels.set("rollcall_server=trace,a", "info");
        std::assert_matches!(refused, Err(LevelError::BadName(_)), "{refused:?}");
        for n in 0..MAX_SET {
            levels.set(&format!("rollcall_{n}"), "info").unwrap();
        }
        assert_eq!(
            levels.set("rollcall_server::one_more", "info"),
            Err(LevelError::TooMany)
        );
        assert_eq!(applied.lock().len(), MAX_SET);
        let (layer, handle) = reload::Layer::<_, tracing_subscriber::Registry>::new(EnvFilter::default());
        drop(layer);
        let gone = handle.reload(EnvFilter::default()).unwrap_err().to_string();
        let fixed = LogLevels::new("info", move |filter| handle.reload(filter));
        assert_eq!(fixed.set("naming-main", "info"), Err(LevelError::Fixed(gone)));
        assert!(fixed.set.lock().is_empty());
    }
}
