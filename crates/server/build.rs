//! Links the settings of the memory allocator and of the stack into the program, so that each way to build it has them.

/// Stack of the main thread on Windows, in bytes. It is that of Linux and macOS, where the default of Windows is an eighth.
const STACK: usize = 8 << 20;

fn main() {
    println!("cargo::rerun-if-changed=src/malloc_conf.c");
    let target = std::env::var("TARGET").unwrap_or_default();
    if target.contains("windows-msvc") {
        println!("cargo::rustc-link-arg-bins=/STACK:{STACK}");
    } else if target.contains("windows-gnu") {
        println!("cargo::rustc-link-arg-bins=-Wl,--stack,{STACK}");
    }
    // Nothing refers to the file's one symbol but jemalloc, which has a weak default for it.
    #[cfg(feature = "jemalloc")]
    if std::env::var("CARGO_CFG_TARGET_OS").is_ok_and(|system| system == "linux") {
        cc::Build::new()
            .file("src/malloc_conf.c")
            .link_lib_modifier("+whole-archive")
            .compile("malloc_conf");
    }
}
