using HaAgent.Core.Model;

namespace HaAgent.Core.Settings;

/// <summary>Which of <c>postgresql.callbacks</c>.</summary>
public enum CallbackKind
{
    OnStart,
    OnStop,
    OnRestart,
    OnReload,
    OnRoleChange,
}

/// <summary>News of the local server, for the operator's scripts.</summary>
/// <param name="Role">What the server is; after a stop, what it was.</param>
public sealed record Callback(CallbackKind Kind, PostgresRole Role)
{
    /// <summary>It runs as primary by this word: no longer true once it has stopped or is something else.</summary>
    public bool TellsOfAPrimary =>
        Role == PostgresRole.Primary
        && Kind is CallbackKind.OnStart or CallbackKind.OnRestart or CallbackKind.OnRoleChange;

    /// <summary>As settings and scripts know it.</summary>
    public static string Name(CallbackKind kind) =>
        kind switch
        {
            CallbackKind.OnStart => "on_start",
            CallbackKind.OnStop => "on_stop",
            CallbackKind.OnRestart => "on_restart",
            CallbackKind.OnReload => "on_reload",
            CallbackKind.OnRoleChange => "on_role_change",
            _ => throw new System.Diagnostics.UnreachableException(),
        };

    /// <summary>What a script is given after its own words.</summary>
    public IEnumerable<string> Arguments(string scope) => [Name(Kind), Wire.RoleText(Role), scope];

    public override string ToString() => $"{Name(Kind)} {Wire.RoleText(Role)}";
}
