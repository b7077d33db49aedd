using System.Text.Json.Serialization;
using HaAgent.HostSetup.Local;
using HaAgent.HostSetup.Servers;

namespace HaAgent.HostSetup.Invitations;

/// <summary>A file that the agent serves. Both parts are sealed with the token.</summary>
/// <param name="Offer">An <see cref="InvitationOffer"/>, which can be read without using up the token.</param>
/// <param name="Secrets">The <see cref="InvitationSecrets"/>, which only the first claim gets.</param>
internal sealed record Invitation(DateTimeOffset ExpiresAt, byte[] Offer, byte[] Secrets);

/// <summary>What a host must know to check that it can join.</summary>
/// <param name="Etcd">The client URLs of etcd.</param>
internal sealed record InvitationOffer(ClusterProfile Cluster, ServerNeeds Server, Uri[] Etcd);

/// <param name="Authority">The content of <c>ca.key</c>.</param>
/// <param name="Passwords">The content of each file in <c>/etc/haagent/passwords</c>.</param>
internal sealed record InvitationSecrets(string Authority, Dictionary<string, string> Passwords);

/// <summary>The response to a request without an invitation's ID.</summary>
/// <param name="Authority">The CA's certificate.</param>
internal sealed record InvitationGreeting(string Authority, DateTimeOffset Time);

/// <summary>The response with one part of an invitation.</summary>
/// <param name="Caller">The address from which the request has come.</param>
/// <param name="ClosedPorts">The caller's ports that the agent could not reach.</param>
internal sealed record InvitationPart(byte[] Box, string Caller, int[] ClosedPorts);

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    RespectRequiredConstructorParameters = true,
    RespectNullableAnnotations = true
)]
[JsonSerializable(typeof(Invitation))]
[JsonSerializable(typeof(InvitationOffer))]
[JsonSerializable(typeof(InvitationSecrets))]
[JsonSerializable(typeof(InvitationGreeting))]
[JsonSerializable(typeof(InvitationPart))]
internal sealed partial class InvitationJson : JsonSerializerContext;
