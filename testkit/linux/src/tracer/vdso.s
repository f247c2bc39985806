# The functions of the vDSO that `vdso.rs` builds. Each has a slot, and `.org` fails if one outgrows it.

# Advances the monotonic clock and puts it into rax, and the address of the clock's words into r8.
# Once the time of the step is used up, it jumps to `2:`, where a system call lets the tracer take over.
.macro interregnum_read_clock
    movabs ${CLOCK}, %r8
    mov (%r8), %rax
    imul $0x5bd1e995, %eax, %ecx
    shr $24, %ecx
    lea {READING_NANOS}(%rax, %rcx), %rax
    cmp 8(%r8), %rax
    jae 2f
    mov %rax, (%r8)
.endm

# Divides the nanoseconds in rax into seconds in rax and the rest in rdx.
.macro interregnum_split_seconds
    xor %edx, %edx
    mov $1000000000, %ecx
    div %rcx
.endm

.pushsection .rodata.interregnum_vdso, "a"
.globl {name}
{name}:

# The tracer makes its own calls here.
    syscall
    int3

# clock_gettime(edi = clock, rsi = timespec). The bits stand for the wall clocks 0 and 5 and the monotonic clocks 1, 4, 6 and 7.
.org {name} + {SLOT_BYTES}
    cmp $7, %edi
    ja 2f
    mov $0b11110011, %ecx
    bt %edi, %ecx
    jnc 2f
    interregnum_read_clock
    mov $0b00100001, %ecx
    bt %edi, %ecx
    jnc 3f
    add 16(%r8), %rax
3:  interregnum_split_seconds
    mov %rax, (%rsi)
    mov %rdx, 8(%rsi)
    xor %eax, %eax
    ret
2:  mov $228, %eax
    syscall
    ret

# gettimeofday(rdi = timeval, rsi = timezone)
.org {name} + 2 * {SLOT_BYTES}
    test %rdi, %rdi
    jz 2f
    interregnum_read_clock
    add 16(%r8), %rax
    interregnum_split_seconds
    mov %rax, (%rdi)
    mov %edx, %eax
    xor %edx, %edx
    mov $1000, %ecx
    div %ecx
    mov %rax, 8(%rdi)
    xor %eax, %eax
    test %rsi, %rsi
    jz 3f
    mov %rax, (%rsi)
3:  ret
2:  mov $96, %eax
    syscall
    ret

# time(rdi = place for the result)
.org {name} + 3 * {SLOT_BYTES}
    interregnum_read_clock
    add 16(%r8), %rax
    interregnum_split_seconds
    test %rdi, %rdi
    jz 3f
    mov %rax, (%rdi)
3:  ret
2:  mov $201, %eax
    syscall
    ret

.org {name} + {CODE_BYTES}
.popsection
.purgem interregnum_read_clock
.purgem interregnum_split_seconds
