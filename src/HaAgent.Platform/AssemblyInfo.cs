// Without runtime marshalling, calls into libc are compiled ahead of time and need no stub on first use.
[assembly: System.Runtime.CompilerServices.DisableRuntimeMarshalling]
