//! What a node knows of itself and of others: names and interfaces.

use super::*;
use nix::ifaddrs::getifaddrs;
use nix::net::if_::{InterfaceFlags, if_indextoname, if_nametoindex};
use nix::sys::utsname::uname;
use nix::unistd::gethostname;
use std::net::ToSocketAddrs;
use tokio::net::lookup_host;

#[test]
fn look_ups_fail_only_while_a_node_is_cut_off_from_all_others() {
    let main = async |node: Node<Seen>| {
        for pause in [1500, 1000, 1000] {
            sleep(pause).await;
            let mut failed = Vec::new();
            for name in ["n0", "n0.", "node-0", "localhost", "10.0.1.1", "n1", "node"] {
                if let Err(error) = (name, 7).to_socket_addrs() {
                    assert!(error.to_string().contains("Temporary failure"), "{error}");
                    failed.push(name);
                }
            }
            see(node, (failed, node.nodes("node").len()));
        }
    };
    let from_one = Fault::isolate(1.into()).at(SECOND).lasting(SECOND);
    let from_all = Fault::isolate(0.into()).at(Span::secs(2)).lasting(SECOND);
    seeing(3, main, &["([], 3)", r#"(["n1", "node"], 3)"#, "([], 3)"])
        .faults([from_one, from_all])
        .assert_holds(0..3);
}

#[test]
fn repeated_look_ups_fail_until_the_partition_ends() {
    let main = async |node: Node<Seen>| {
        let start = tokio::time::Instant::now();
        sleep(1500).await;
        while lookup_host("n1:7").await.is_err() {}
        see(node, start.elapsed().as_millis() > 1900);
    };
    let cut = [Fault::isolate(0.into()).at(SECOND).lasting(SECOND)];
    seeing(2, main, &["true"]).faults(cut).assert_holds(0..2);
}

#[test]
fn a_program_can_repeat_a_failed_look_up_without_a_pause() {
    let main = async |node: Node<Seen>| {
        sleep(1500).await;
        let mut has_failed = false;
        while "n1:7".to_socket_addrs().is_err() {
            has_failed = true;
        }
        sleep(1000).await;
        let has_failed_again = lookup_host("n1:7").await.is_err();
        while lookup_host("n1:7").await.is_err() {}
        see(node, (has_failed, has_failed_again));
    };
    let cut = Fault::isolate(0.into()).at(SECOND).lasting(Span::secs(2));
    seeing(2, main, &["(true, true)"]).faults([cut]).assert_holds(0..2);
}

#[test]
fn the_result_says_if_a_look_up_has_succeeded_in_a_partition() {
    let output = output_of("can_repeat_a_failed_look_up", &[]);
    assert!(output.contains("a look-up succeeded despite a partition"), "{output}");
}

#[test]
fn each_node_has_a_host_name_that_leads_to_it() {
    let main = async |node: Node<Seen>| -> io::Result<()> {
        let name = gethostname()?.into_string().unwrap();
        assert_eq!(name, node.id().to_string());
        assert_eq!(uname()?.nodename(), &*name);
        let listener = TcpListener::bind((&*name, 7)).await?;
        see(node, (name, uname()?.sysname(), listener.local_addr()?));
        Ok(())
    };
    seeing(2, main, &[r#"("n0", "Linux", 10.0.0.1:7)"#]).assert_holds(0..2);
}

fn interfaces() -> Vec<String> {
    let mut lines = Vec::new();
    for entry in getifaddrs().unwrap() {
        let name = entry.interface_name;
        let index = if_nametoindex(&*name).unwrap();
        assert_eq!(if_indextoname(index).unwrap().to_str(), Ok(&*name));
        assert!(entry.flags.contains(InterfaceFlags::IFF_UP));
        assert_eq!(entry.flags.contains(InterfaceFlags::IFF_LOOPBACK), name == "lo");
        lines.push(format!("{index} {name} {} {}", entry.address.unwrap(), entry.netmask.unwrap()));
    }
    lines
}

#[test]
fn the_interfaces_of_a_node_have_its_present_address() {
    let main = async |node: Node<Seen>| {
        assert!(if_nametoindex("wlan0").is_err());
        node.show(|seen| *seen = interfaces());
    };
    let loopback = "1 lo 127.0.0.1:0 255.0.0.0:0";
    let loopback_v6 = "1 lo [::1]:0 [ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff]:0";
    seeing(2, main, &[loopback, "2 eth0 10.0.0.1:0 255.255.0.0:0", loopback_v6]).assert_holds(0..2);
    let restart = Fault::crash(0.into()).at(SECOND).lasting(SECOND);
    seeing(2, main, &[loopback, "2 eth0 10.0.0.2:0 255.255.0.0:0", loopback_v6])
        .faults([Fault::new_address(0.into()), restart])
        .assert_holds(0..2);
}

#[test]
fn outside_of_a_node_the_names_and_interfaces_are_the_real_ones() {
    let real_name = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap();
    assert_eq!(gethostname().unwrap(), real_name.trim_end());
    assert_eq!(uname().unwrap().nodename(), real_name.trim_end());
    // Only the real list has entries for the links themselves.
    let mut addresses = getifaddrs().unwrap().filter_map(|entry| entry.address);
    assert!(addresses.any(|address| address.as_link_addr().is_some()));
}
