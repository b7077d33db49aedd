using System.Text.Json.Nodes;
using HaAgent.Hosting.Options;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Configuration.Introspection;

namespace HaAgent.Hosting.Settings;

/// <summary>Keeps the parameters of a server that may become the first member of a cluster.</summary>
/// <remarks>
/// They are read before the HA loop starts, because its first write of the server's files would override them. A
/// <c>/config</c> in the DCS replaces them. Performs blocking I/O.
/// </remarks>
internal sealed class Adoption
{
    private readonly AgentOptions _options;
    private OwnParameters? _own;

    public Adoption(AgentOptions options)
    {
        _options = options;
        try
        {
            _own = OwnParameters.Read(options.Postgres, options.Bootstrap.Dcs);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The data of a standby cluster is a copy that may lack the files. Its control file has the limits.
            var isCopy = StandbyCluster.FindSection(options.Bootstrap.Dcs) is not null;
            Obstacle = isCopy
                ? null
                : $"The new cluster must keep the parameters of this server, but they cannot be read: {e.Message.TrimEnd('.')}. "
                    + "Correct postgresql.config_dir, or restore the file. To join a cluster instead, start its first member.";
        }
    }

    /// <summary>Why no cluster can be created from this server; null if one can.</summary>
    public string? Obstacle { get; }

    /// <summary>The dynamic configuration to use until the DCS has one.</summary>
    public JsonObject InitialConfig => _own?.AddTo(_options.Bootstrap.Dcs) ?? _options.Bootstrap.Dcs;

    /// <summary>Saves the local values of the new cluster, and returns the parameters, if any.</summary>
    /// <exception cref="IOException">A file cannot be read or written, so the cluster must not be created.</exception>
    /// <exception cref="UnauthorizedAccessException">The same, for lack of permission.</exception>
    public OwnParameters? Complete()
    {
        // An obstacle does not stop the agent of a running primary that cannot reach the DCS.
        _own ??= Obstacle is null ? null : OwnParameters.Read(_options.Postgres, _options.Bootstrap.Dcs);
        _own?.KeepInOwnFiles();
        return _own;
    }
}
