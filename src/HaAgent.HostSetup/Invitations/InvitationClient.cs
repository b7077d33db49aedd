using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using HaAgent.HostSetup.Certificates;
using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Invitations;

/// <summary>Fetches the invitation of a token from the agent that has issued it.</summary>
internal sealed class InvitationClient
{
    /// <summary>Only this host knows its claim, so only it can fetch a claimed invitation again.</summary>
    private const string ClaimFile = "/run/haagent-claim";

    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(15);

    private readonly JoinToken _token;
    private readonly string _authorityPem;
    private readonly string _claim = File.Exists(ClaimFile)
        ? File.ReadAllText(ClaimFile)
        : RandomNumberGenerator.GetHexString(32, lowercase: true);

    private InvitationClient(JoinToken token, string authorityPem) => (_token, _authorityPem) = (token, authorityPem);

    /// <summary>Fetches the CA's certificate. All later requests verify the agent with it.</summary>
    /// <exception cref="SetupException">The agent is unreachable, or has another CA or another time.</exception>
    [SuppressMessage("Security", "CA5359", Justification = "The response is compared with the token's fingerprint.")]
    public static async Task<InvitationClient> ConnectAsync(JoinToken token)
    {
        var handler = ClusterTls.CreateHandler(trustedPem: "");
        handler.SslOptions.RemoteCertificateValidationCallback = (_, _, _, _) => true;
        var greeting = await SendAsync(handler, token, HttpMethod.Get, "", InvitationJson.Default.InvitationGreeting);
        if (FindPinned(greeting.Authority, token.Fingerprint) is not { } authority)
        {
            throw new SetupException(
                $"{token.Address} has another CA than the token names. Run 'haagent token' on a data member again."
            );
        }

        return DescribeSkew(DateTimeOffset.UtcNow - greeting.Time, token.Address) is { } problem
            ? throw new SetupException(problem)
            : new(token, authority);
    }

    /// <summary>Returns null if the clocks agree well enough for certificates, schedules and logs.</summary>
    /// <param name="skew">How far this host's clock is ahead.</param>
    public static string? DescribeSkew(TimeSpan skew, IPAddress member) =>
        skew.Duration() <= MaxClockSkew
            ? null
            : $"The clock of this host is {skew.Duration().TotalSeconds:0} s {DescribeDirection(skew)} that of {member}. "
                + "Set both clocks, for example with 'timedatectl set-ntp on'.";

    private static string DescribeDirection(TimeSpan skew) => skew > TimeSpan.Zero ? "ahead of" : "behind";

    public static void ForgetClaim() => HostFiles.Delete(ClaimFile);

    /// <summary>Reads the offer without using up the token.</summary>
    /// <returns>The offer, and the address from which the agent has received the request.</returns>
    public async Task<(InvitationOffer Offer, string Caller)> ReadOfferAsync()
    {
        var part = await FetchAsync(HttpMethod.Get, "");
        return (Open(part, InvitationJson.Default.InvitationOffer), part.Caller);
    }

    /// <summary>Lets the agent connect to ports on which this host listens.</summary>
    /// <exception cref="SetupException">The agent cannot reach one of them.</exception>
    public async Task RequireReachableAsync(IEnumerable<int> ports)
    {
        var part = await FetchAsync(HttpMethod.Get, $"&ports={string.Join(',', ports)}");
        if (part.ClosedPorts.Length > 0)
        {
            throw new SetupException(
                $"{_token.Address} cannot reach TCP port {string.Join(" and ", part.ClosedPorts)} of {part.Caller}. "
                    + "Open it in the firewalls between the hosts."
            );
        }
    }

    /// <summary>Reads the secrets. Afterward, no other host can use the token.</summary>
    public async Task<InvitationSecrets> ClaimAsync()
    {
        HostFiles.Write(ClaimFile, _claim, HostFiles.Private);
        return Open(await FetchAsync(HttpMethod.Post, ""), InvitationJson.Default.InvitationSecrets);
    }

    /// <summary>Returns only the pinned certificate, because an impostor could have appended its own CA.</summary>
    private static string? FindPinned(string pem, string fingerprint)
    {
        try
        {
            using var certificate = X509Certificate2.CreateFromPem(pem);
            return ClusterAuthority.GetFingerprint(certificate) == fingerprint
                ? certificate.ExportCertificatePem()
                : null;
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    private T Open<T>(InvitationPart part, JsonTypeInfo<T> type) =>
        JsonSerializer.Deserialize(_token.Open(part.Box), type)!;

    private Task<InvitationPart> FetchAsync(HttpMethod method, string parameters) =>
        SendAsync(
            ClusterTls.CreateHandler(_authorityPem),
            _token,
            method,
            $"?id={_token.InvitationId}&claim={_claim}{parameters}",
            InvitationJson.Default.InvitationPart
        );

    private static async Task<T> SendAsync<T>(
        SocketsHttpHandler handler,
        JoinToken token,
        HttpMethod method,
        string query,
        JsonTypeInfo<T> type
    )
    {
        var agent = new IPEndPoint(token.Address, HostNetwork.ApiPort);
        using var client = new HttpClient(handler) { Timeout = RequestTimeout, MaxResponseContentBufferSize = 1 << 20 };
        using var request = new HttpRequestMessage(method, $"https://{agent}/join{query}");
        try
        {
            using var response = await client.SendAsync(request);
            const string Remedy = "Run 'haagent token' on a data member for a new one.";
            return response.StatusCode switch
            {
                HttpStatusCode.OK => JsonSerializer.Deserialize(await response.Content.ReadAsStringAsync(), type)
                    ?? throw new JsonException(),
                HttpStatusCode.NotFound => throw new SetupException($"{InvitationEndpoints.UnknownToken}. {Remedy}"),
                HttpStatusCode.Conflict => throw new SetupException($"The token has already been used. {Remedy}"),
                var status => throw new SetupException($"The agent at {agent} has answered with status {(int)status}."),
            };
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or JsonException)
        {
            var cause = e is OperationCanceledException ? "timed out" : e.GetBaseException().Message.TrimEnd('.');
            throw new SetupException(
                $"The request to the agent at {agent} has failed: {cause}. Check that it runs, and that no firewall blocks the port."
            );
        }
    }
}
