//! The program `rollcall`. All work is in the library: what stands here is compiled last and alone, and after each commit.

use std::process::ExitCode;

/// Gives memory back to the system some seconds after it was freed, whatever the sizes of its pieces were. With the
/// allocator of the C library, a node that was once full stays full for `memory_limit`. Only Linux has the background
/// threads that `malloc_conf.c` asks for.
#[cfg(all(feature = "jemalloc", target_os = "linux"))]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    rollcall_server::program::main(&version())
}

/// What `--version` prints after the name. `SOURCE_COMMIT` names the commit where the build has no repository.
fn version() -> String {
    let named = option_env!("SOURCE_COMMIT").filter(|commit| !commit.is_empty());
    let commit = named.or(rollcall_commit::head!()).unwrap_or("unknown");
    format!("{} (commit {commit})", env!("CARGO_PKG_VERSION"))
}
