//! Builds the kernel of a life from the description of its program, its disk, and what earlier lives have left.

use super::assertions::BUG_VARIABLE;
use super::facts::{FileRecord, unwrap_disk};
use super::machine::Process;
use super::run::with_run;
use crate::kernel::Kernel;
use crate::kernel::files::Files;
use crate::node::description::installation::{Config, Version};
use crate::node::logs::evidence::are_calls_wanted;
use crate::node::logs::{self, log, with_evidence};
use interregnum_core::{Context, DiskImage, Life};
use interregnum_net::{Computers, Hosts, PrintedRun};
use std::num::NonZeroU32;
use std::sync::Arc;

/// Returns the host name and the kernel of a life. An error continues the name of the node.
pub(super) fn start_kernel(
    config: &Config,
    version: &Arc<Version>,
    disk: &DiskImage<FileRecord>,
    cx: &mut Context<'_, Process>,
) -> Result<(String, Kernel), String> {
    let preview = cx.preview();
    let node = cx.me().node;
    let life = cx.life();
    let seed = u64::from(cx.pick(NonZeroU32::MAX)) << 32 | u64::from(cx.pick(NonZeroU32::MAX));
    let hosts = Hosts::new(node, preview.nodes, config.kinds.clone());
    let mut net = Computers::take_network(hosts, life, cx.now());
    // This also gives the nodes their present addresses.
    net.foresee_faults(&preview);
    let mut launch = version.launch(&net.hosts, seed).expect("the configuration was checked");
    let mut layout = version.layout(&net.hosts).expect("the configuration was checked");
    let host = launch.host_name.clone();
    if let Some(bug) = preview.planted_bug
        && version.occasion.planted_bug.is_none()
    {
        launch.environment.push(format!("{BUG_VARIABLE}={bug}"));
    }
    launch.follows_threads = preview.tells_activities;
    let first_version = config.installation.version_in(Life(1), preview.planted_bug);
    let prepared = first_version.prepared_files(&net.hosts);
    layout.prepared = prepared.clone().unwrap_or_default();
    logs::open(node, &host);
    with_run(|run| {
        run.nodes.begin_life(node, version, life, seed, &mut layout);
        for (other, version) in run.first_versions() {
            let names =
                version.further_names(&net.hosts, *other).expect("the configuration was checked");
            launch.further_names.extend(names.into_iter().map(|name| (*other, name)));
        }
        launch.has_only_programs = run.first_versions().len() == preview.nodes.len() as usize;
    });
    launch.core_folder = with_evidence(|evidence| evidence.core_folder(&host));
    let has_reader = launch.core_folder.is_some() || PrintedRun::is_in_this_thread();
    launch.lists_calls = has_reader && are_calls_wanted();
    prepared?;
    if version.program.has_binary() {
        log(
            node,
            preview.elapsed,
            &format!("--- starts life {}: {}", life.0, launch.command.join(" ")),
        );
    }
    let disk = unwrap_disk(disk, |record| Some(record));
    let files = Files::recover(&layout, &disk, Computers::take_leftovers(node), life, seed)?;
    Ok((host, Kernel::start(launch, net, files, cx.now(), cx.wall())?))
}
