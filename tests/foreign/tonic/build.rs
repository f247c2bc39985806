//! Generates the client and the server of the service, without `protoc`.

use tonic_build::manual::{Builder, Method, Service};

fn main() {
    let method = |name, route, input| {
        Method::builder()
            .name(name)
            .route_name(route)
            .input_type(input)
            .output_type("u64")
            .codec_path("tonic_prost::ProstCodec")
            .build()
    };
    let bank = Service::builder()
        .name("Bank")
        .package("bank")
        .method(method("deposit", "Deposit", "crate::Deposit"))
        .method(method("balance", "Balance", "crate::Empty"));
    Builder::new().compile(&[bank.build()]);
    println!("cargo::rerun-if-changed=build.rs");
}
