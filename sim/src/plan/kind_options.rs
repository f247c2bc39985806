//! Chooses the options for one kind of fault, such as frequency and strength. They are chosen once per run and printed.
//!
//! Bugs need very different faults: some need many short ones, and others a single long one. So times are chosen with
//! [`SeededRng::log_uniform`], which makes short times as likely as long ones.

use super::cluster_info::ClusterInfo;
use crate::cluster::rng::SeededRng;
use crate::scenario::{
    ChaosKind, ChaosLimits, Delay, Duration, LinkKind, MessageFilter, PartitionShape, Ratio,
    SeamSide, Target,
};
use crate::system::Tolerance;
use interregnum_core::Span;
use std::fmt;

/// The highest number of faults that are generated for one kind in a run. The shortest mean time between two faults is
/// chosen to match.
pub(super) const MAX_FAULTS: u64 = 500;

/// The options for one kind of fault in one run.
#[derive(Debug)]
pub(super) struct KindOptions {
    pub(super) kind: ChaosKind,
    /// The mean time between two faults, and their mean length.
    pub(super) mean_gap: Span,
    pub(super) mean_length: Span,
    /// The share of messages, records or disk operations that a fault affects.
    pub(super) affected_ratio: Ratio,
    pub(super) extra_delay: Delay,
    /// The factor by which everything takes longer on a slow node.
    pub(super) slowdown: u16,
    pub(super) mean_clock_step: Span,
    /// The highest error of a clock's rate, in parts per million. 0 for other kinds of faults.
    pub(super) max_ppm: u32,
    /// The messages that the faults affect. `None` means all.
    pub(super) filter: Option<MessageFilter>,
    /// The seam that some of the faults wait for, and the longest time that they wait. A seam is a named point of the
    /// protocol.
    pub(super) seam: Option<(&'static str, SeamSide)>,
    pub(super) max_wait: Span,
    /// The common shape of all partitions, if they have one.
    pub(super) shape: Option<PartitionShape>,
}

/// The highest error of clocks, in parts per million, if faults may exceed what the system tolerates. 30 % is far more
/// than the error of any real clock. Simulated clocks allow up to 50 %.
const UNTOLERATED_PPM: u32 = 300_000;

impl KindOptions {
    pub(super) fn random(
        kind: ChaosKind,
        limits: ChaosLimits,
        cluster: &ClusterInfo<'_>,
        rng: &mut SeededRng,
    ) -> Self {
        // A long run has rarer faults, so that their number stays limited. A short run still has a few of each kind.
        let chaos_length = cluster.chaos_length.as_nanos();
        let wanted_gap = cluster.odds.min_mean_gap.min(Span::nanos(chaos_length / 10));
        let min_gap = Span::millis(100).max(Span::nanos(chaos_length / MAX_FAULTS)).max(wanted_gap);
        let min_length = cluster.odds.min_mean_length;
        let max_gap = Span::secs(8).min(Span::nanos(chaos_length / 4)).max(min_gap.times(4));
        let mean_gap = rng.log_uniform(min_gap, max_gap);
        let mean_length = rng.log_uniform(min_length, Span::secs(4).max(min_gap));
        let filter = random_filter(kind, cluster, rng);
        // The probability of loss may reach 100 % on some links only, such as those of clients, which can lose their
        // connection.
        let max_thousandths = if filter.is_some() { 1000 } else { 600 };
        // The generator works with spans, so these and those of `slowdown` stand for plain numbers.
        let thousandths = rng.between(Span::nanos(10), Span::nanos(max_thousandths)).as_nanos();
        let affected_ratio = Ratio::ppm(u32::try_from(thousandths * 1000).unwrap_or(0));
        let mean = Duration(rng.log_uniform(Span::millis(1), Span::millis(400)));
        let extra_delay = Delay { min: Duration(Span::ZERO), mean, max: None };
        let slowdown = rng.log_uniform(Span::nanos(2), Span::nanos(100)).as_nanos();
        let tolerated_ppm = cluster.tolerance.clock_rate_ppm;
        let is_untolerated = limits == ChaosLimits::Beyond && rng.chance(Ratio::ppm(500_000));
        let max_ppm = tolerated_ppm.max(if is_untolerated { UNTOLERATED_PPM } else { 0 });
        Self {
            kind,
            mean_gap,
            mean_length,
            affected_ratio,
            extra_delay,
            slowdown: u16::try_from(slowdown).unwrap_or(2),
            mean_clock_step: rng.log_uniform(Span::millis(1), Span::secs(600)),
            max_ppm: if kind == ChaosKind::ClockRate { max_ppm } else { 0 },
            filter,
            seam: random_seam(kind, cluster, rng),
            max_wait: mean_gap.max(Span::millis(500)),
            shape: None,
        }
    }

    /// Returns true if these faults may exceed what the system claims to survive.
    pub(super) fn exceeds(&self, limits: ChaosLimits, tolerance: &Tolerance) -> bool {
        self.max_ppm > tolerance.clock_rate_ppm || is_untolerated(self.kind, limits, tolerance)
    }
}

/// Returns true if any fault of this kind may exceed what the system claims to survive. Damage to disks respects the
/// `DamageBudget` only if the scenario limits faults to what is tolerated.
pub(super) fn is_untolerated(kind: ChaosKind, limits: ChaosLimits, tolerance: &Tolerance) -> bool {
    !tolerance.covers(kind) || (limits == ChaosLimits::Beyond && kind.damages_data())
}

/// In many runs, limits the faults to some kind of link or to one class of messages. Returns `None` if the faults
/// affect all messages.
fn random_filter(
    kind: ChaosKind,
    cluster: &ClusterInfo<'_>,
    rng: &mut SeededRng,
) -> Option<MessageFilter> {
    use ChaosKind::*;
    let random_bits = rng.word();
    let class = rng.choose(&cluster.message_classes).copied();
    match kind {
        Loss | Delay | Hold | Clog => {}
        // Only messages between nodes can be duplicated, so no kind of link is chosen.
        Duplication if random_bits % 8 > 2 => {}
        _ => return None,
    }
    let on = |links| MessageFilter { links: Some(links), ..MessageFilter::default() };
    let filter = match random_bits % 8 {
        0 => {
            // In half of the cases, only one client is affected.
            let client =
                (random_bits >> 32) % u64::from(cluster.client_count.max(1)).saturating_mul(2);
            let peer = u32::try_from(client).ok().filter(|client| *client < cluster.client_count);
            MessageFilter { peer: peer.map(Target::client), ..on(LinkKind::Clients) }
        }
        1 if cluster.has_shared_disks => on(LinkKind::Disks),
        2 if !cluster.parts.is_empty() => on(LinkKind::Parts),
        3..=5 => MessageFilter { class: Some(class?.to_owned()), ..MessageFilter::default() },
        _ => return None,
    };
    Some(filter)
}

/// Returns true if a run with episodes gets no independent faults of this kind.
pub(super) const fn is_left_to_episodes(kind: ChaosKind) -> bool {
    use ChaosKind::*;
    kind.hits_messages() || matches!(kind, Crash | PowerLoss | Pause | Partition | Slow | SlowDisk)
}

/// Returns true if faults of this kind ask the `DamageBudget` for each record that they damage.
pub(super) const fn damages_records(kind: ChaosKind) -> bool {
    matches!(kind, ChaosKind::TornWrite | ChaosKind::Rot | ChaosKind::BadSector)
}

/// Chooses a seam, in two thirds of the runs for kinds of faults that stop processes, and in a third for partitions and
/// disks.
fn random_seam(
    kind: ChaosKind,
    cluster: &ClusterInfo<'_>,
    rng: &mut SeededRng,
) -> Option<(&'static str, SeamSide)> {
    use ChaosKind::*;
    let random_bits = rng.word();
    let seam = rng.choose(&cluster.seams).copied()?;
    let side = if random_bits & 1 == 0 { SeamSide::Before } else { SeamSide::After };
    let is_first_third = (random_bits >> 1).is_multiple_of(3);
    let has_seam = match kind {
        Crash | PowerLoss | Pause | TornWrite => !is_first_third,
        Partition | Rot | BadSector | DiskError | HungDisk | FullDisk => is_first_third,
        _ => false,
    };
    has_seam.then_some((seam, side))
}

impl fmt::Display for KindOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use ChaosKind::*;
        let [gap, length] = [self.mean_gap, self.mean_length].map(rounded_to_millis);
        let ratio = self.affected_ratio;
        let extra = self.extra_delay.mean;
        write!(f, "every {gap}, for {length}")?;
        match self.kind {
            Loss | Duplication | TornWrite | Rot | BadSector | DiskError | LostWrite
            | MisdirectedWrite | StaleRead => write!(f, ", ratio {ratio}")?,
            Delay | SlowDisk => write!(f, ", {extra} extra delay")?,
            Hold => write!(f, ", ratio {ratio}, {extra} extra delay")?,
            Slow => write!(f, ", {} times as long", self.slowdown)?,
            ClockRate => write!(f, ", {} ppm at most", self.max_ppm)?,
            ClockStep => write!(f, ", by {}", rounded_to_millis(self.mean_clock_step))?,
            _ => {}
        }
        if let Some(filter) = &self.filter {
            match (&filter.class, filter.links) {
                (Some(class), _) => write!(f, ", only `{class}` messages")?,
                _ if filter.peer.is_some() => f.write_str(", only on the links of one client")?,
                (_, Some(LinkKind::Clients)) => f.write_str(", only on links to clients")?,
                (_, Some(LinkKind::Disks)) => f.write_str(", only on links to shared disks")?,
                (_, Some(LinkKind::Parts)) => {
                    f.write_str(", only between processes of one node")?
                }
                _ => {}
            }
        }
        if let Some(shape) = self.shape {
            write!(f, ", all {}", shape.name())?;
        }
        if let Some((seam, side)) = self.seam {
            let side = if side == SeamSide::Before { "before" } else { "after" };
            write!(f, ", some {side} `{seam}`")?;
        }
        Ok(())
    }
}

/// Rounds down to milliseconds, for people.
pub(super) fn rounded_to_millis(span: Span) -> Span {
    Span::millis((span.as_nanos() / 1_000_000).max(1))
}
