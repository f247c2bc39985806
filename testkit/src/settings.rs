//! The settings that a test declares, so that scenario files, comparisons and seeds can vary them.

use crate::simulation::Simulation;
use interregnum_core::{Machine, Mixed, Span};
use interregnum_sim::scenario::Scenario;
use interregnum_sim::system::extra_setting::{ExtraSetting, SettingValues};
use std::ops::RangeInclusive;

/// The type of a [setting](Simulation::setting): a [`Span`], or an unsigned integer.
pub trait SettingValue: sealed::Number {}

mod sealed {
    /// A value that can be stored as a number.
    pub trait Number: Copy + 'static {
        const IS_TIME: bool;

        fn to_number(self) -> u64;

        /// The number lies between two results of `to_number`.
        fn from_number(number: u64) -> Self;
    }
}

impl SettingValue for Span {}

impl sealed::Number for Span {
    const IS_TIME: bool = true;

    fn to_number(self) -> u64 {
        self.as_nanos()
    }

    fn from_number(number: u64) -> Self {
        Self::nanos(number)
    }
}

macro_rules! integer_settings {
    ($($Integer:ty),*) => {$(
        impl SettingValue for $Integer {}

        impl sealed::Number for $Integer {
            const IS_TIME: bool = false;

            fn to_number(self) -> u64 {
                self.try_into().unwrap_or(u64::MAX)
            }

            fn from_number(number: u64) -> Self {
                number.try_into().unwrap_or(Self::MAX)
            }
        }
    )*};
}

integer_settings!(u8, u16, u32, u64, usize);

type Setter<C> = Box<dyn Fn(&mut C, u64) + Send + Sync>;

/// The settings of a test whose nodes have the configuration `C`.
pub(crate) struct Settings<C> {
    pub(crate) declared: Vec<ExtraSetting>,
    /// One for each of `declared`.
    setters: Vec<Setter<C>>,
}

impl<C> Settings<C> {
    pub(crate) const fn new() -> Self {
        Self { declared: Vec::new(), setters: Vec::new() }
    }

    /// Changes a configuration by the settings that a scenario gives.
    pub(crate) fn apply(&self, scenario: &Scenario, config: &mut C) {
        for (setting, set) in self.declared.iter().zip(&self.setters) {
            if let Some(number) = setting.number_in(scenario) {
                set(config, number);
            }
        }
    }
}

/// # Settings
impl<M: Machine> Simulation<M> {
    /// Declares a field of `settings` in scenario files, with the range of its values. If a scenario gives a value, `set`
    /// puts it into the configuration of each node. Otherwise the configuration stays as it is.
    ///
    /// The command can then compare values with `compare --over settings.NAME=...`. If `chaos` has `"settings": "drawn"`, each
    /// seed draws a value from the range.
    ///
    /// # Panics
    /// If the range is empty, or if two settings have the same name.
    ///
    /// # Examples
    /// ```
    /// # use interregnum_testkit::prelude::*;
    /// # #[derive(Debug, Default)]
    /// # struct Voter;
    /// # #[machine]
    /// # impl Machine for Voter {
    /// #     type Config = Config;
    /// #     fn step(&mut self, _: &Config, _: Input<Self>, _: &mut Context<'_, Self>) {}
    /// # }
    /// #[derive(Debug)]
    /// struct Config {
    ///     timeout: Span,
    /// }
    ///
    /// let simulation = Simulation::<Voter>::new(3, |_, _| Config { timeout: Span::millis(300) })
    ///     .setting("timeout", Span::millis(50)..=Span::secs(2), |config, time| config.timeout = time);
    /// ```
    #[track_caller]
    pub fn setting<T: SettingValue>(
        mut self,
        name: &'static str,
        range: RangeInclusive<T>,
        set: impl Fn(&mut M::Config, T) + Send + Sync + 'static,
    ) -> Self {
        let min = range.start().to_number();
        let max = range.end().to_number();
        assert!(min <= max, "the range of the setting `{name}` is empty");
        let is_new = self.settings.declared.iter().all(|known| known.name != name);
        assert!(is_new, "two settings have the name `{name}`");
        let values = if T::IS_TIME {
            SettingValues::Times(Span::nanos(min), Span::nanos(max))
        } else {
            SettingValues::Numbers(min, max)
        };
        let about = "A setting of the test. Without it, the nodes keep their configuration.";
        self.settings.declared.push(ExtraSetting { name, about, values });
        self.settings.setters.push(Box::new(move |config, it| set(config, T::from_number(it))));
        self
    }
}

impl<M: Machine> Simulation<Mixed<M>> {
    /// Like [`Self::setting`], for the nodes that run the machine `K`.
    #[track_caller]
    pub fn setting_of<K: Machine, T: SettingValue>(
        self,
        name: &'static str,
        range: RangeInclusive<T>,
        set: impl Fn(&mut K::Config, T) + Send + Sync + 'static,
    ) -> Self {
        self.setting(name, range, move |config, value| {
            if let Some(config) = config.of_mut::<K>() {
                set(config, value);
            }
        })
    }
}
