//! Starts the log, and counts lost lines.

use rollcall_core::Count;
use rollcall_platform::log::escaping::Escaped;
use rollcall_platform::log::levels::LogLevels;
use rollcall_platform::log::program_target::expand_program_target;
use rollcall_platform::log::timestamps::LogTimes;
use rollcall_platform::metrics::Sources;
use rollcall_settings::{Config, LogFormat};
use tracing_appender::non_blocking::{ErrorCounter, NonBlockingBuilder, WorkerGuard};
use tracing_subscriber::filter::ParseError;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Layer, fmt, reload};

/// Largest number of lines that wait to be written. Further lines are lost.
const LOG_LINES: usize = 16_384;

/// The library of the replicated store writes an error for each message that a dead member does not answer. The store says
/// itself what is wrong. A filter that names the library counts more.
const QUIET: &str = "openraft=off";

/// The log of this process.
#[derive(Debug)]
pub struct Log {
    /// Changes the levels of the log.
    pub levels: LogLevels,
    /// Counts lost lines.
    pub lost_lines: LostLines,
}

/// The number of lines that were lost because too many waited.
#[derive(Clone, Debug)]
pub struct LostLines(ErrorCounter);

impl LostLines {
    /// Adds the number to the metrics of the process.
    pub fn add_metrics(&self, sources: &Sources) {
        let lost = self.0.clone();
        sources.add(move |_, out| {
            out.counter(
                "rollcall_log_lines_lost",
                "Log lines that were lost because the reader of the log was too slow and 16,384 lines \
                 were waiting",
                &Count::of(lost.dropped_lines()),
            );
        });
    }
}

/// Starts the log, which writes to standard error. When the guard is dropped, it writes the last lines.
///
/// # Errors
/// `log_level` is not a valid filter.
pub fn start(config: &Config) -> Result<(Log, WorkerGuard), ParseError> {
    let levels = match config.log_level.contains("openraft") {
        true => config.log_level.clone(),
        false => format!("{QUIET},{}", config.log_level),
    };
    let filter: EnvFilter = expand_program_target(&levels).parse()?;
    let has_colour = rollcall_cli::wants_colour(&std::io::stderr());
    // Never wait for the reader of the log, because it may hang or be gone.
    let (writer, guard) = NonBlockingBuilder::default()
        .lossy(true)
        .buffered_lines_limit(LOG_LINES)
        .thread_name("rollcall-log")
        .finish(std::io::stderr());
    let lost_lines = LostLines(writer.error_counter());
    let lines = fmt::layer()
        .with_timer(LogTimes(config.time_zone.clone()))
        .with_writer(writer)
        .log_internal_errors(false)
        .with_ansi(has_colour);
    let lines = match config.log_format {
        LogFormat::Text => lines.map_fmt_fields(Escaped).boxed(),
        LogFormat::Json => lines.json().flatten_event(true).map_event_format(Escaped).boxed(),
    };
    let (filter, handle) = reload::Layer::new(filter);
    tracing_subscriber::registry().with(filter).with(lines).init();
    let levels = LogLevels::new(levels, move |filter| handle.reload(filter));
    Ok((Log { levels, lost_lines }, guard))
}
