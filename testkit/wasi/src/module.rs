//! A compiled module, and its running instances.
//!
//! Modules are interpreted. A compiler to machine code would run them five times as fast, but takes seven times as long
//! to build.

use crate::os::{Arguments, Cause, Interrupt, Memory, Os, Stop, SystemCall, find_call};
use interregnum_core::Fingerprint;
use std::fmt;
use wasmi::{Caller, CompilationMode, Config, Engine, Extern, Func, FuncType, ImportType};
use wasmi::{
    ResumableCall, ResumableCallHostTrap, Store, StoreLimits, StoreLimitsBuilder, TrapCode, Val,
    ValType,
};

const MAX_MEMORY_BYTES: usize = 256 << 20;
/// Go nests one call for each of its own.
const MAX_CALL_DEPTH: usize = 100_000;
const MAX_STACK_BYTES: usize = 64 << 20;
const MAX_TABLE_ELEMENTS: usize = 1 << 20;
/// The fuel for a call, besides one for every 8 bytes that it reads or writes. Otherwise a loop of calls would last minutes.
const CALL_FUEL: u64 = 500;

const NAMESPACE: &str = "wasi_snapshot_preview1";
const BUILD_HINT: &str = "build it with `GOOS=wasip1 GOARCH=wasm go build -o node.wasm`, or with \
                          `clang --target=wasm32-wasi -O2 -o node.wasm node.c`";

/// A program that can run as a node.
pub struct Module {
    code: wasmi::Module,
    hash: Fingerprint,
}

impl fmt::Debug for Module {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "module {}", self.hash)
    }
}

impl Module {
    /// Compiles the content of a file.
    ///
    /// # Errors
    /// Returns the reason why it is no WASI command, with the way to build one.
    pub fn new(bytes: &[u8]) -> Result<Self, String> {
        let refusal = |reason: &dyn fmt::Display| format!("{reason}; {BUILD_HINT}");
        if !bytes.starts_with(b"\0asm") {
            return Err(refusal(&"this is no WebAssembly module"));
        }
        let mut config = Config::default();
        // A lazy translation would cost fuel only in the first run.
        config.consume_fuel(true).compilation_mode(CompilationMode::Eager);
        config.set_max_recursion_depth(MAX_CALL_DEPTH).set_max_stack_height(MAX_STACK_BYTES);
        config.ignore_custom_sections(true).allow_start_fn(false);
        let code = wasmi::Module::new(&Engine::new(&config), bytes).map_err(|error| {
            let reason = error.to_string().replace('\n', " ");
            refusal(&format_args!("this is no valid module of WASI preview 1: {reason}"))
        })?;
        let module = Self { code, hash: Fingerprint::of(bytes) };
        Process::new(&module, Os::unused()).map_err(|reason| refusal(&reason))?;
        Ok(module)
    }

    /// Returns the hash of the file.
    #[must_use]
    pub const fn hash(&self) -> Fingerprint {
        self.hash
    }
}

struct Data {
    os: Os,
    limits: StoreLimits,
    memory: Option<wasmi::Memory>,
    /// The call at which the module has stopped, with its arguments.
    interrupted: Option<(SystemCall, Arguments, Interrupt)>,
}

/// One life of a module.
pub(crate) struct Process {
    store: Store<Data>,
    start: Func,
    suspended: Option<ResumableCallHostTrap>,
}

impl Process {
    pub(crate) fn new(module: &Module, os: Os) -> Result<Self, String> {
        let limits = StoreLimitsBuilder::new()
            .memory_size(MAX_MEMORY_BYTES)
            .table_elements(MAX_TABLE_ELEMENTS);
        let limits = limits.memories(1).tables(4).trap_on_grow_failure(true).build();
        let mut store =
            Store::new(module.code.engine(), Data { os, limits, memory: None, interrupted: None });
        store.limiter(|data| &mut data.limits);
        let imports = module.code.imports().map(|import| link(&mut store, &import));
        let imports: Vec<_> = imports.collect::<Result<_, _>>()?;
        let instance = wasmi::Instance::new(&mut store, &module.code, &imports)
            .map_err(|error| format!("the module cannot start with 256 MiB of memory: {error}"))?;
        let start =
            instance.get_typed_func::<(), ()>(&store, "_start").ok().map(|start| *start.func());
        let (start, memory) = start.zip(instance.get_memory(&store, "memory")).ok_or(
            "the module exports no `_start` or no `memory`, so it is a library and no program",
        )?;
        store.data_mut().memory = Some(memory);
        Ok(Self { store, start, suspended: None })
    }

    pub(crate) fn os(&self) -> &Os {
        &self.store.data().os
    }

    pub(crate) fn os_mut(&mut self) -> &mut Os {
        &mut self.store.data_mut().os
    }

    /// Runs the module until it waits. After an error, this must not be called again.
    pub(crate) fn run(&mut self) -> Result<(), Stop> {
        let fuel = self.os().fuel.left;
        let store = &mut self.store;
        store.set_fuel(fuel).expect("fuel is enabled");
        let result = match store.data_mut().interrupted.take() {
            None => self.start.call_resumable(&mut *store, &[], &mut []),
            Some((call, arguments, _)) => {
                let Some(errno) = invoke(&mut *store, call, arguments) else {
                    return self.interruption();
                };
                let suspended = self.suspended.take().expect("an interrupted call can be resumed");
                suspended.resume(&mut *store, &[errno], &mut [])
            }
        };
        self.store.data_mut().os.fuel.left = self.store.get_fuel().unwrap_or(0);
        match result {
            Ok(ResumableCall::HostTrap(suspended)) => {
                self.suspended = Some(suspended);
                self.interruption()
            }
            Ok(ResumableCall::Finished) => Err(Stop::exit(0)),
            Ok(ResumableCall::OutOfFuel(_)) => Err(Stop::limit(
                "has spent its fuel, as in an endless loop; if it only computes a lot, raise `settings.fuel`",
            )),
            // A call in the last position of the module cannot be resumed.
            Err(error) => {
                Err(self.interruption().err().unwrap_or_else(|| match error.as_trap_code() {
                    Some(TrapCode::GrowthOperationLimited) => {
                        Stop::limit("needs more than 256 MiB of memory")
                    }
                    Some(TrapCode::StackOverflow) => Stop::limit("overflows its stack"),
                    _ => Stop(Cause::Ended, format!("traps: {error}")),
                }))
            }
        }
    }

    fn interruption(&self) -> Result<(), Stop> {
        match &self.store.data().interrupted {
            Some((_, _, Interrupt::Stop(stop))) => Err(stop.clone()),
            _ => Ok(()),
        }
    }
}

/// Returns the function for an import. Those that WASI has and this crate lacks return `ENOSYS`.
fn link(store: &mut Store<Data>, import: &ImportType<'_>) -> Result<Extern, String> {
    let namespace = import.module().escape_debug();
    let name = import.name();
    let fits = |signature: &FuncType| {
        let results: &[_] = if name == "proc_exit" { &[] } else { &[ValType::I32] };
        import.module() == NAMESPACE
            && signature.params().len() <= Arguments::default().len()
            && signature.results() == results
    };
    let lack =
        || format!("the module imports `{namespace}.{}`, which WASI lacks", name.escape_debug());
    let signature = import.ty().func().filter(|it| fits(it)).cloned().ok_or_else(lack)?;
    let call = find_call(name);
    let function = move |caller: Caller<'_, Data>, values: &[Val], results: &mut [Val]| {
        let mut arguments = Arguments::default();
        for (argument, value) in arguments.iter_mut().zip(values) {
            *argument = value.i32().map_or(value.i64().unwrap_or(0).cast_unsigned(), |small| {
                small.cast_unsigned().into()
            });
        }
        let errno = invoke(caller, call, arguments)
            .ok_or_else(|| wasmi::Error::new("a call waits where it cannot"))?;
        results.fill(errno);
        Ok(())
    };
    Ok(Func::new(store, signature, function).into())
}

/// Makes a call, and returns its error number. Returns `None` if it must be repeated later, or has ended the module.
fn invoke(
    mut context: impl wasmi::AsContextMut<Data = Data>,
    call: SystemCall,
    arguments: Arguments,
) -> Option<Val> {
    let mut context = context.as_context_mut();
    let (bytes, data) = context.data().memory?.data_and_store_mut(&mut context);
    let mut memory = Memory::new(bytes);
    let errno = match data.os.call(call, &mut memory, arguments) {
        Ok(()) => Some(0),
        Err(Interrupt::Error(errno)) => Some(errno as i32),
        Err(interrupt) => {
            data.interrupted = Some((call, arguments, interrupt));
            None
        }
    };
    let cost = CALL_FUEL + memory.touched_bytes() / 8;
    context.set_fuel(context.get_fuel().ok()?.saturating_sub(cost)).ok()?;
    errno.map(Val::I32)
}
