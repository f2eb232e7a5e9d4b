//! Compiles the proto files without a system `protoc`. `scripts/proto` runs this in the root of the project, with the folder
//! below which the code goes.

use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};

use tonic_prost_build::{Builder, configure};

const CLIENTS: &str = "nacos_grpc_service.proto";
const MEMBERS: &str = "distro.proto";

fn main() -> Result<(), Box<dyn Error>> {
    let root = PathBuf::from(std::env::args_os().nth(1).ok_or("name the folder for the code")?);
    let for_nodes = configure()
        .extern_path(".google.protobuf.Any", "crate::grpc::envelope::Any")
        .extern_path(".Metadata", "crate::grpc::envelope::Metadata");
    generate(
        for_nodes,
        &[MEMBERS, CLIENTS],
        &root.join("crates/wire/generated"),
    )?;
    let for_tests = configure().build_server(false);
    generate(for_tests, &[CLIENTS], &root.join("cluster-tests/generated"))
}

fn generate(builder: Builder, files: &[&str], folder: &Path) -> Result<(), Box<dyn Error>> {
    fs::create_dir_all(folder)?;
    // `Bytes` for bodies: no copy between the receive buffer and the decoder of the body.
    let builder = builder.bytes(".").emit_rerun_if_changed(false).out_dir(folder);
    Ok(builder.compile_fds(protox::compile(files, ["proto"])?)?)
}
