using System.Text.Json;
using System.Text.Json.Serialization;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Consul.Client;
using HaAgent.Dcs.Consul.Keys;
using HaAgent.Dcs.Consul.Locking;
using HaAgent.Dcs.Consul.Options;
using HaAgent.Dcs.Consul.Services;
using HaAgent.Dcs.Contracts;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Dcs.Consul.Validation;

/// <summary>
/// The part of <c>--validate-config</c> that checks the address, the TLS settings, the datacenter and the token against
/// the running Consul agent. Consul rejects each probe after it has checked the permissions, so nothing changes.
/// </summary>
internal sealed class ConsulServerCheck(ConsulConnection connection, CancellationToken cancellationToken)
{
    /// <summary>Longer than the 7 s for which a Consul agent holds a request while there is no leader.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly List<ConsulError> _errors = [];
    private readonly List<string> _warnings = [];

    private ConsulOptions Options => connection.Client.Options;

    public static async Task<DcsCheckResult> RunAsync(
        ConsulOptions options,
        TimeProvider clock,
        CancellationToken cancellationToken
    )
    {
        using var connection = new ConsulConnection(options, CacheTiming.Default, clock, NullLogger.Instance);
        return await new ConsulServerCheck(connection, cancellationToken).RunAsync();
    }

    private async Task<DcsCheckResult> RunAsync()
    {
        // A server that expects TLS explains that only in response to a request without a body.
        if ((await SendAsync(new ConsulRequest(HttpMethod.Get, "status/leader"))).Error is { } connectionError)
        {
            _errors.Add(connectionError);
            return CreateResult(terms: null);
        }

        if (ConsulCommit.From(await SendAsync(new ConsulKeyStore(connection).CreateWriteProbe())).Error is { } keyError)
        {
            _errors.Add(keyError);
            if (keyError.Kind != ConsulErrorKind.Denied)
            {
                return CreateResult(terms: null);
            }
        }

        var terms = await CheckSessionsAsync();
        if (Options.Service is not null)
        {
            await CheckServiceAsync();
        }

        return CreateResult(terms);
    }

    private async Task<LeaseTerms?> CheckSessionsAsync()
    {
        var reply = await SendAsync(ConsulSession.CreateProbe(Options));
        if (ConsulError.FindMinimumTtl(reply) is { } minimum)
        {
            return ConsulSession.GetTerms(minimum);
        }

        _errors.Add(reply.Error ?? ConsulError.NotConsul);
        return null;
    }

    /// <remarks>
    /// No request for a service is rejected after its permission check, so this method uses the endpoint with which
    /// Consul's web interface asks for permissions. It fails if ACLs are disabled, and a failure proves nothing.
    /// </remarks>
    private async Task CheckServiceAsync()
    {
        var name = ServiceDefinition.GetName(Options.Scope);
        AclQuestion[] questions = [new("service", name, "write"), new("node", "", "read")];
        var json = JsonSerializer.Serialize(questions, AclJsonContext.Default.AclQuestionArray);
        var reply = await SendAsync(new ConsulRequest(HttpMethod.Post, "internal/acl/authorize", json));
        if (reply.Parse(AclJsonContext.Default.AclAnswerArray).Value is not [{ } service, { } nodes])
        {
            return;
        }

        if (!service.Allow)
        {
            _errors.Add(ConsulError.Denied($"write access to the service {name}"));
        }

        if (!nodes.Allow)
        {
            _warnings.Add(
                "consul.token: the token may not read all nodes (node_prefix), so a new primary cannot remove the DNS record of a former primary that has lost its access to Consul."
            );
        }
    }

    private Task<ConsulReply> SendAsync(ConsulRequest request) =>
        connection.Client.SendAsync(request, Timeout, cancellationToken);

    private DcsCheckResult CreateResult(LeaseTerms? terms) =>
        new([.. _errors.Distinct().Select(ToException)]) { Warnings = [.. _warnings], LeaseTerms = terms };

    private ConfigurationException ToException(ConsulError error)
    {
        var text = $"consul: the request to {Options.Address.GetLeftPart(UriPartial.Authority)} failed: {error}.";

        // The caller omits this error if its own check has already reported that consul.host is unreachable.
        return error.Kind == ConsulErrorKind.Unreachable
            ? ConfigurationException.WithMessage("consul.host", value: null, text)
            : new ConfigurationException(text);
    }
}

internal sealed record AclQuestion(string Resource, string Segment, string Access);

internal sealed record AclAnswer(bool Allow);

[JsonSerializable(typeof(AclQuestion[]))]
[JsonSerializable(typeof(AclAnswer[]))]
internal sealed partial class AclJsonContext : JsonSerializerContext;
