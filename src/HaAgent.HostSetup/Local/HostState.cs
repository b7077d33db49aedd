using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;

namespace HaAgent.HostSetup.Local;

/// <summary>The file <c>host.json</c>: the identity of this host, and any command that it has not finished.</summary>
/// <param name="Id">Random, and different for each join, so that a removed host never regains its access.</param>
internal sealed partial record HostState(
    int Format,
    string Id,
    string MachineId,
    string Name,
    string Address,
    ClusterProfile Cluster,
    HostStage Stage,
    bool HasData,
    bool HasEtcd
)
{
    private const int CurrentFormat = 1;

    /// <summary>Identifies the token with which this host has joined. It does not reveal the token.</summary>
    public string? InvitationId { get; init; }

    /// <summary>The major version that the cluster had when this host joined it.</summary>
    public int? PostgresVersion { get; init; }

    /// <summary>The server that <c>init --adopt</c> has taken.</summary>
    public DistributionServer? Server { get; init; }

    /// <summary>The server that an unfinished <c>leave</c> is creating.</summary>
    public DistributionServer? Successor { get; init; }

    /// <summary>Set while a recovery is unfinished.</summary>
    public RecoveryChoice? Recovery { get; init; }

    /// <summary>The common name of the agent's certificate, which may have 64 characters.</summary>
    [JsonIgnore]
    public string EtcdUser => $"{Name[..Math.Min(Name.Length, 40)]}-{Id}";

    [JsonIgnore]
    public string DataDirectory => Server?.DataDirectory ?? $"/var/lib/postgresql/{Cluster.Name}/data";

    /// <summary>False if the file was copied from another host.</summary>
    [JsonIgnore]
    public bool IsOnOwnMachine => MachineId == ReadMachineId() && HostNetwork.IsLocal(Address);

    /// <param name="name">Null for the host name.</param>
    /// <exception cref="SetupException">The name is invalid.</exception>
    public static HostState Create(string? name, string address, ClusterProfile cluster, HostStage stage)
    {
        name ??= Environment.MachineName;
        if (!ValidName().IsMatch(name) || name == "localhost")
        {
            throw new SetupException(
                $"'{name}' cannot name a host. Give --name with up to 63 ASCII letters, digits, '-' and '_'."
            );
        }

        return new(
            CurrentFormat,
            CreateId(),
            ReadMachineId(),
            name,
            address,
            cluster,
            stage,
            HasData: true,
            HasEtcd: true
        );
    }

    public static string CreateId() => RandomNumberGenerator.GetHexString(16, lowercase: true);

    /// <summary>Reads the file without checking that it belongs to this host. Returns null if it is missing.</summary>
    /// <exception cref="SetupException">The file is damaged, or a later version has written it.</exception>
    public static HostState? Read() => File.Exists(HostFiles.State) ? Parse(File.ReadAllText(HostFiles.State)) : null;

    /// <inheritdoc cref="Read" path="/exception"/>
    public static HostState Parse(string json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, HostJson.Default.HostState) is { Format: CurrentFormat } state
                ? state
                : throw new SetupException($"{HostFiles.State} has the format of a later version. Upgrade haagent.");
        }
        catch (JsonException e)
        {
            throw new SetupException($"{HostFiles.State} is damaged. Restore it from a backup. {e.Message}");
        }
    }

    /// <summary>Reads the file, and returns null if it is missing.</summary>
    /// <exception cref="SetupException">The file is unusable, or was copied from another host.</exception>
    public static HostState? Find()
    {
        var state = Read();
        if (state is null || state.IsOnOwnMachine)
        {
            return state;
        }

        throw new SetupException(
            $"The files here belong to {state.Name} ({state.Address}), but this host has another address or machine ID. "
                + $"If it is a copy of that host, run 'haagent remove-host {state.Name} --local' here."
        );
    }

    /// <summary>Reads the file of a host that has completed <c>init</c> or <c>join</c>.</summary>
    /// <param name="resumed">The stages that the calling command continues.</param>
    /// <exception cref="SetupException">The host is in no cluster, or has not finished another command.</exception>
    public static HostState Require(params HostStage[] resumed)
    {
        var state = Find() ?? throw new SetupException("This host was not set up by 'haagent init' or 'haagent join'.");
        return state.Stage == HostStage.Member || resumed.Contains(state.Stage) ? state : throw state.RefuseOther();
    }

    /// <summary>Returns the refusal of a command that does not fit the <see cref="Stage"/>.</summary>
    public SetupException RefuseOther()
    {
        var command = Stage switch
        {
            HostStage.Creating or HostStage.Reverting => $"init {Cluster.Name}{(Cluster.IsAdopted ? " --adopt" : "")}",
            HostStage.Joining => "join",
            HostStage.Removing or HostStage.Forgotten or HostStage.Removed => $"remove-host {Name}",
            HostStage.Leaving or HostStage.Left => "leave",
            HostStage.Recovering => "init --recover",
            _ => null,
        };
        return new(
            command is null
                ? $"This host already belongs to {Cluster.Name}, as {Name}."
                : $"This host has an unfinished command. Run 'haagent {command}' to complete it."
        );
    }

    public void Save() => HostFiles.Write(HostFiles.State, ToJson(), HostFiles.Private);

    public void Save(HostStage stage) => (this with { Stage = stage }).Save();

    public string ToJson() => JsonSerializer.Serialize(this, HostJson.Default.HostState) + "\n";

    private static string ReadMachineId() => File.ReadAllText("/etc/machine-id").Trim();

    [GeneratedRegex(@"\A[A-Za-z0-9][A-Za-z0-9_-]{0,62}\z")]
    private static partial Regex ValidName();
}

internal enum HostStage
{
    Creating,

    /// <summary>An adoption has failed, and the server is being put back.</summary>
    Reverting,
    Joining,
    Member,
    Removing,

    /// <summary>The agents and etcd's members have forgotten this host. Its user and its record may remain.</summary>
    Forgotten,

    /// <summary>Only the local files remain to be erased.</summary>
    Removed,
    Leaving,

    /// <summary>The distribution's service has the server. Only the local files remain to be erased.</summary>
    Left,
    Recovering,
}

/// <summary>The choices of <c>init</c> that all hosts share.</summary>
/// <param name="Database">The application's database and user; null in an adopted cluster.</param>
/// <param name="ListensEverywhere">Whether PostgreSQL listens on all addresses, or only on the cluster's.</param>
/// <param name="CertificateNames">Further names and addresses by which clients reach the servers.</param>
internal sealed record ClusterProfile(
    string Name,
    int Port,
    string? Database,
    bool ListensEverywhere,
    string[] CertificateNames
)
{
    [JsonIgnore]
    public bool IsAdopted => Database is null;

    /// <summary>An adopted server may already have a role with the usual name.</summary>
    [JsonIgnore]
    public string Replicator => IsAdopted ? "haagent_replicator" : "replicator";

    [JsonIgnore]
    public string Rewinder => IsAdopted ? "haagent_rewinder" : "rewinder";
}

/// <summary>A server in the layout of Debian's <c>postgresql-common</c>, such as <c>17/main</c>.</summary>
internal sealed record DistributionServer(int Version, string Name, string DataDirectory)
{
    [JsonIgnore]
    public string ConfigDirectory => $"/etc/postgresql/{Version}/{Name}";

    [JsonIgnore]
    public string Unit => $"postgresql@{Version}-{Name}";

    [JsonIgnore]
    public string StartFile => $"{ConfigDirectory}/start.conf";

    public override string ToString() => $"{Version}/{Name}";
}

/// <summary>The choices of a recovery, which a repeated command must not make again.</summary>
/// <param name="OldEtcd">The cluster ID of the etcd that has lost its quorum.</param>
internal sealed record RecoveryChoice(string[] Lost, string OldEtcd)
{
    /// <summary>
    /// The <c>--initial-cluster-token</c> of the new etcd. It is new, because each etcd is replaced once.
    /// </summary>
    [JsonIgnore]
    public string Token => $"haagent-after-{OldEtcd}";
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    UseStringEnumConverter = true,
    RespectRequiredConstructorParameters = true,
    RespectNullableAnnotations = true,
    WriteIndented = true
)]
[JsonSerializable(typeof(HostState))]
internal sealed partial class HostJson : JsonSerializerContext;
