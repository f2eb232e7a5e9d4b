//! Links the settings of the memory allocator into the program, so that each way to build it has them.

fn main() {
    println!("cargo::rerun-if-changed=src/malloc_conf.c");
    // Nothing refers to the file's one symbol but jemalloc, which has a weak default for it.
    #[cfg(feature = "jemalloc")]
    if std::env::var("CARGO_CFG_TARGET_OS").is_ok_and(|system| system == "linux") {
        cc::Build::new()
            .file("src/malloc_conf.c")
            .link_lib_modifier("+whole-archive")
            .compile("malloc_conf");
    }
}
