using System.Diagnostics.CodeAnalysis;

namespace HaAgent.Dcs.Consul.Client;

/// <summary>The value that an operation on Consul has produced, or the error that has ended it.</summary>
internal readonly record struct ConsulResult<T>(T? Value, ConsulError? Error)
{
    [MemberNotNullWhen(true, nameof(Error))]
    [MemberNotNullWhen(false, nameof(Value))]
    public bool HasFailed => Error is not null;

    public static implicit operator ConsulResult<T>(T value) => new(value, Error: null);

    public static implicit operator ConsulResult<T>(ConsulError error) => new(default, error);
}
