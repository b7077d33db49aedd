using System.Text.Json.Nodes;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Hosting.Rest.Metrics;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Server;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;
using HaAgent.Runtime.Requests;
using HaAgent.Runtime.Status;

namespace HaAgent.Hosting.Rest.Endpoints;

/// <summary>The components and data sources that the REST API uses.</summary>
internal sealed record RestDependencies
{
    public required NodeName Name { get; init; }
    public required string Scope { get; init; }
    public required StatusCache PublishedStatus { get; init; }
    public required IDcs Dcs { get; init; }
    public required IServerWal Postgres { get; init; }
    public required RequestQueue RequestQueue { get; init; }

    /// <summary>The endpoints that features add.</summary>
    public IReadOnlyList<IRestEndpoints> Endpoints { get; init; } = [];

    /// <summary>Returns this member's findings, without confidential details, within a fraction of a second.</summary>
    /// <remarks>The argument states whether to run the checks that are due first.</remarks>
    public Func<bool, Task<Finding[]>> GetFindingsAsync { get; init; } = static _ => Task.FromResult<Finding[]>([]);

    /// <summary>Writes the metrics that features add.</summary>
    public FeatureMetrics Metrics { get; init; } = static (_, _) => { };

    /// <summary>Attributes a coming change in the DCS, given by its subject, to a client.</summary>
    public Action<string, RequestOrigin> NoteRequest { get; init; } = static (_, _) => { };

    /// <summary>Records a message about an action that bypasses the HA loop.</summary>
    public Action<string, RequestOrigin> RecordRequest { get; init; } = static (_, _) => { };

    /// <summary>Lets a repair discard the WAL that it cannot save.</summary>
    public Action AllowWalLoss { get; init; } = static () => { };

    /// <summary>Returns why this member has no programs for a copy of the given server; null if it has.</summary>
    public Func<Upstream, CancellationToken, Task<string?>> CheckProgramsAsync { get; init; } =
        static (_, _) => Task.FromResult<string?>(null);

    public required TimeProvider Clock { get; init; }
    public required ILoggerFactory LoggerFactory { get; init; }

    /// <summary>Returns the number of log records waiting to be written.</summary>
    public required Func<int> LogQueueLength { get; init; }

    /// <summary>Returns the number of log records lost since the agent started.</summary>
    public required Func<long> LogRecordsLost { get; init; }

    /// <summary>Returns the latency of individual DCS requests since the agent started.</summary>
    public Func<DelayHistogram> DcsRoundTrips { get; init; } = static () => DelayHistogram.Empty;

    /// <summary>
    /// Returns the catalog of parameters that the local PostgreSQL server accepts; null if it is not known yet.
    /// </summary>
    public Func<IParameterCatalog?> Catalog { get; init; } = static () => null;

    /// <summary>Describes the logins that the <c>pg_hba</c> of a dynamic configuration would lock out.</summary>
    public Func<JsonObject, IEnumerable<string>> FindLockouts { get; init; } = static _ => [];

    /// <summary>
    /// How long a client may keep the HTTP server waiting. Must exceed one second, because Kestrel checks timeouts once
    /// per second.
    /// </summary>
    public TimeSpan ClientTimeout { get; init; } = HttpServerOptions.DefaultClientTimeout;

    /// <inheritdoc cref="HttpServerOptions.ReleaseMemory"/>
    public Action ReleaseMemory { get; init; } = static () => { };
}
