using System.Text;
using HaAgent.Core.State.Election;
using HaAgent.Hosting.Rest.WalTransfer;
using HaAgent.Model.Values;
using HaAgent.Shared.Agents;

namespace HaAgent.Hosting.Tests.Rest.Endpoints;

/// <summary>Tests both sides of <c>POST /wal</c>, and the protection of its body.</summary>
public class WalEndpointTests
{
    private static readonly byte[] TableData = Encoding.ASCII.GetBytes("a confidential row");
    private static readonly WalChunk Chunk = new(new(new(3), new(0x5000100)), new(0x5000108), TableData, IsLast: true);

    [Fact]
    public async Task AppendsWalOfLeader()
    {
        await using var api = await StartWithLeaderKeyAsync(WalCipher.ForThisProcess.PublicKey);

        Assert.Null(await SendAsync(api));

        var appended = Assert.IsType<WalChunk>(api.Postgres.AppendedChunk);
        Assert.Equal(TableData, appended.Content.ToArray());
        Assert.Equal(Chunk, appended with { Content = Chunk.Content });
    }

    [Fact]
    public async Task RefusesWal_WhenSenderIsNotLeader()
    {
        using var leader = new WalCipher();
        foreach (var leaderKey in (string?[])[leader.PublicKey, null, "", "not Base64", "AAAA"])
        {
            await using var api = await StartWithLeaderKeyAsync(leaderKey);
            Assert.StartsWith("HTTP 403", await SendAsync(api), StringComparison.Ordinal);
            Assert.Null(api.Postgres.AppendedChunk);
        }
    }

    [Fact]
    public void OnlyRecipientCanReadMessage()
    {
        using WalCipher sender = new(),
            recipient = new(),
            eavesdropper = new();
        var message = sender.Encrypt(Chunk, recipient.PublicKey)!;

        Assert.Equal(-1, message.AsSpan().IndexOf(TableData));
        Assert.NotNull(recipient.Decrypt(message, sender.PublicKey));
        Assert.Null(eavesdropper.Decrypt(message, sender.PublicKey));
        Assert.Null(sender.Decrypt(message, recipient.PublicKey));
        Assert.Null(sender.Encrypt(Chunk, "AAAA"));
    }

    [Fact]
    public void RejectsEveryChangedOrTruncatedMessage()
    {
        using WalCipher sender = new(),
            recipient = new();
        var message = sender.Encrypt(Chunk, recipient.PublicKey)!;
        for (var i = 0; i < message.Length; i++)
        {
            byte[] changed = [.. message];
            changed[i] ^= 1;
            Assert.Null(recipient.Decrypt(changed, sender.PublicKey));
            Assert.Null(recipient.Decrypt(message.AsSpan(0, i), sender.PublicKey));
        }
    }

    private static async Task<TestApiServer> StartWithLeaderKeyAsync(string? walKey)
    {
        var api = await TestApiServer.StartAsync();
        var cluster = api.Dcs.Cluster;
        api.Dcs.Cluster = cluster with { Members = [cluster.LeaderMember! with { WalKey = walKey }] };
        return api;
    }

    private static async Task<string?> SendAsync(TestApiServer api)
    {
        using var client = PeerClientFactory.Create();
        var peer = new PeerAddress(new("n2"), $"http://127.0.0.1:{api.Port}/patroni");
        var error = await client.SendWalAsync(
            peer,
            WalCipher.ForThisProcess.PublicKey,
            Chunk,
            TimeSpan.FromSeconds(20)
        );
        return error?.Text;
    }
}
