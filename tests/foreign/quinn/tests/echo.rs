//! A client sends a text over QUIC again and again, and a server sends it back. quinn uses its own sockets, so its datagrams go
//! through `sendmsg` and `recvmmsg`, with segmentation and control messages.
#![cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]

use interregnum_tokio::prelude::*;
use quinn::rustls::RootCertStore;
use quinn::rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};
use quinn::{ClientConfig, Connection, Endpoint, Incoming, ServerConfig};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

type Outcome<T = ()> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// This is enough for several datagrams in one call.
const TEXT_BYTES: usize = 10_000;
const DEADLINE: Duration = Duration::from_secs(2);

/// Returns the certificate and the key of the server. Ed25519 signs without random numbers, so all nodes make the same ones.
fn identity() -> Outcome<(CertificateDer<'static>, PrivatePkcs8KeyDer<'static>)> {
    let pkcs8_prefix = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";
    let key = PrivatePkcs8KeyDer::from([&pkcs8_prefix[..], &[7; 32]].concat());
    let signer = rcgen::KeyPair::from_pkcs8_der_and_sign_algo(&key, &rcgen::PKCS_ED25519)?;
    let certificate = rcgen::CertificateParams::new(["server".to_owned()])?.self_signed(&signer)?;
    Ok((certificate.into(), key))
}

async fn server(_: Node) -> Outcome {
    let (certificate, key) = identity()?;
    let config = ServerConfig::with_single_cert(vec![certificate], key.into())?;
    let endpoint = Endpoint::server(config, "[::]:4433".parse()?)?;
    while let Some(incoming) = endpoint.accept().await {
        tokio::spawn(echo(incoming));
    }
    Ok(())
}

async fn echo(incoming: Incoming) -> Outcome {
    let connection = incoming.await?;
    always(connection.local_ip().is_some(), "the server learns the address of each datagram");
    loop {
        let (mut writer, mut reader) = connection.accept_bi().await?;
        let text = reader.read_to_end(TEXT_BYTES).await?;
        writer.write_all(&text).await?;
        writer.finish()?;
    }
}

async fn client(node: Node<(), u8, bool>) -> Outcome {
    let mut roots = RootCertStore::empty();
    roots.add(identity()?.0)?;
    let mut endpoint = Endpoint::client("0.0.0.0:0".parse()?)?;
    endpoint.set_default_client_config(ClientConfig::with_root_certificates(Arc::new(roots))?);
    let mut connection = None;
    loop {
        let (byte, caller) = node.next_call().await;
        let text = vec![byte; TEXT_BYTES];
        if let Ok(Ok(answer)) = timeout(DEADLINE, ask(&endpoint, &mut connection, &text)).await {
            caller.reply(answer == text);
        }
        sleep(Duration::from_millis(200)).await;
    }
}

/// Keeps the connection only if the exchange succeeds.
async fn ask(endpoint: &Endpoint, kept: &mut Option<Connection>, text: &[u8]) -> Outcome<Vec<u8>> {
    let connection = match kept.take() {
        Some(connection) => connection,
        None => {
            let address =
                tokio::net::lookup_host("server:4433").await?.next().ok_or("no address")?;
            endpoint.connect(address, "server")?.await?
        }
    };
    let (mut writer, mut reader) = connection.open_bi().await?;
    writer.write_all(text).await?;
    writer.finish()?;
    let answer = reader.read_to_end(TEXT_BYTES).await?;
    *kept = Some(connection);
    Ok(answer)
}

#[test]
fn each_text_comes_back_whole() {
    Tokio::of_kind("client", 1, client)
        .tokio_kind("server", 1, server)
        .local_clients(|turn| turn.id.to_le_bytes()[0])
        .reply_invariant("the answer is the text", (), |(), _, is_same| *is_same)
        .serves_within(Span::secs(10))
        .assert_holds(0..20);
}
