using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json;
using HaAgent.Dcs.Consul.Options;
using HaAgent.Dcs.Contracts;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Consul.Services;

/// <summary>The Consul service of one member, with the name, the tags and the check that Patroni registers.</summary>
internal sealed record ServiceDefinition(string Id, string Name, ServiceInstance Instance, ConsulServiceOptions Options)
{
    private const int MaxNameLength = 230;

    /// <summary>After this multiple of <c>ttl</c>, Consul removes a service whose check stays critical.</summary>
    private const int CriticalLifetimeFactor = 5;

    public string RoleTag => WireFormat.RoleText(Instance.Role).Replace('_', '-');

    /// <summary>The operator's tags, followed by the tags of the role.</summary>
    public ImmutableArray<string> Tags =>
        Instance.Role == PostgresRole.Primary ? [.. Options.Tags, RoleTag, "master"] : [.. Options.Tags, RoleTag];

    /// <summary>Whether only this member may have <see cref="RoleTag"/>, because it holds the leader lock.</summary>
    public bool IsServingLeader => Instance.IsHealthy && Instance.Role != PostgresRole.Replica;

    /// <summary>Returns the ID of a member's service.</summary>
    public static string GetId(ConsulOptions options) => $"{options.Scope}/{options.Self.Value}";

    /// <summary>Converts a cluster name to a service name that is valid in DNS, in the same way as Patroni.</summary>
    public static string GetName(string scope)
    {
        var name = new StringBuilder();
        foreach (var character in scope.ToLowerInvariant().EnumerateRunes())
        {
            name.Append(
                character.Value switch
                {
                    '.' or '_' or ' ' or '-' => "-",
                    (>= 'a' and <= 'z') or (>= '0' and <= '9') => character.ToString(),
                    var code => "u" + code.ToString("D4", CultureInfo.InvariantCulture),
                }
            );
        }

        return name.ToString(0, Math.Min(name.Length, MaxNameLength));
    }

    /// <summary>Returns the body of a request to <c>/v1/agent/service/register</c>.</summary>
    public string ToJson(bool enableTagOverride)
    {
        var criticalLifetime = (long)Instance.Ttl.TotalSeconds * CriticalLifetimeFactor;
        var check = new ServiceCheckRequest(
            Instance.HealthUrl.AbsoluteUri,
            Options.CheckInterval,
            DeregisterCriticalServiceAfter: criticalLifetime.ToString(CultureInfo.InvariantCulture) + "s",
            // By default, a new check is critical until it has run, which takes up to one interval.
            Status: Instance.IsHealthy ? ReportedCheck.Passing : "critical",
            Options.CheckTlsServerName
        );
        var request = new ServiceRequest(Id, Name, Tags, Instance.Host, Instance.Port, enableTagOverride, check);
        return JsonSerializer.Serialize(request, ServiceJsonContext.Default.ServiceRequest);
    }

    /// <summary>Returns whether the entry is this member's, whatever its tags are.</summary>
    public bool IsSameServer(ServiceEntry entry) =>
        entry.Service is { } service
        && (service.Id, service.Address, service.Port) == (Id, Instance.Host, Instance.Port);

    /// <summary>Returns whether the entry has the role tags of this definition, and no other role tags.</summary>
    public bool HasSameRole(ServiceEntry entry) =>
        ConsulServiceOptions.RoleTags.All(tag => entry.HasTag(tag) == Tags.Contains(tag));

    /// <summary>Returns whether the entry directs clients as this definition intends.</summary>
    /// <remarks>
    /// The result of a check that has run is accepted. A Consul agent that has restarted reports all checks as critical
    /// until they have run, and that status is not accepted.
    /// </remarks>
    public bool IsRepresentedBy(ServiceEntry entry) =>
        IsSameServer(entry)
        && HasSameRole(entry)
        && entry.FindCheck() is { } check
        && (check.HasRun || check.IsPassing == Instance.IsHealthy);
}
