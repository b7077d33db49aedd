using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Dcs;
using HaAgent.Dcs.Contracts;
using HaAgent.Model.Settings;

namespace HaAgent.Features.Routing.PgBouncer;

/// <summary>The configuration of a process that runs with <c>--follow-leader</c>.</summary>
internal sealed record FollowerOptions(
    LocalConfiguration Local,
    IDcsBackend Dcs,
    PgBouncerOptions PgBouncer,
    LogOptions Log
)
{
    /// <param name="isStart">A start accepts mistakes, because the pooler's clients depend on this process.</param>
    /// <exception cref="ConfigurationException">The configuration is invalid.</exception>
    public static FollowerOptions Load(string? configPath, SettingSchema schema, bool isStart = false)
    {
        var local = LocalConfiguration.Load(configPath, ProcessEnvironment.Capture(), schema);
        ConfigurationException.ThrowIfAny(isStart ? [] : local.Mistakes);
        local.RequireValid();
        return Read(local);
    }

    /// <exception cref="ConfigurationException">The configuration is invalid.</exception>
    public static FollowerOptions Read(LocalConfiguration local)
    {
        var scope = MemberSchema.Scope.Read(local.Root);
        var (name, section) = DcsSections.Require(local.Root);
        if (PgBouncerOptions.Read(local.Root) is not { DatabasesFile: not null } pooler)
        {
            throw new ConfigurationException(
                $"{PgBouncerOptions.Section}.databases_file",
                value: null,
                "is missing. Set it to the file whose databases follow the leader."
            );
        }

        var dcs = DcsFactory.Create(name, section, scope, local.Namespace, memberName: "");
        return new FollowerOptions(local, dcs, pooler, LogOptions.Read(local.Root));
    }
}
