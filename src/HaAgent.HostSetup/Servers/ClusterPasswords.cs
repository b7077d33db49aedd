using System.Security.Cryptography;
using System.Text;
using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Servers;

/// <summary>The generated passwords, with one file for each user.</summary>
internal static class ClusterPasswords
{
    /// <summary>The user of the REST API.</summary>
    public const string Operator = "operator";

    public static string GetPath(string user) => $"{HostFiles.Passwords}/{user}";

    public static string Read(string user) => File.ReadAllText(GetPath(user)).TrimEnd('\r', '\n');

    /// <summary>Generates the passwords that are missing.</summary>
    public static Task GenerateAsync(ClusterProfile cluster) =>
        SaveAsync(
            GetUsers(cluster)
                .Where(user => !File.Exists(GetPath(user)))
                .ToDictionary(user => user, _ => RandomNumberGenerator.GetHexString(40, lowercase: true))
        );

    /// <summary>Returns the passwords for another member. The operator may have deleted the application's.</summary>
    public static Dictionary<string, string> ReadAll(ClusterProfile cluster) =>
        GetUsers(cluster)
            .Where(user => user != cluster.Database || File.Exists(GetPath(user)))
            .ToDictionary(user => user, Read);

    public static async Task SaveAsync(Dictionary<string, string> passwords)
    {
        var owner = await SystemUser.FindAsync("postgres") with { Id = SystemUser.Root.Id };
        foreach (var (user, password) in passwords)
        {
            HostFiles.Write(GetPath(Path.GetFileName(user)), password + "\n", HostFiles.GroupReadable, owner);
        }
    }

    /// <summary>
    /// Returns the SCRAM verifier of a generated password, so that no statement contains the password.
    /// </summary>
    /// <remarks>RFC 5802, section 3.</remarks>
    public static string CreateVerifier(string password)
    {
        const int Iterations = 4096;
        var salt = RandomNumberGenerator.GetBytes(16);
        var salted = Rfc2898DeriveBytes.Pbkdf2(
            Encoding.UTF8.GetBytes(password),
            salt,
            Iterations,
            HashAlgorithmName.SHA256,
            32
        );
        var storedKey = Convert.ToBase64String(SHA256.HashData(HMACSHA256.HashData(salted, "Client Key"u8)));
        var serverKey = Convert.ToBase64String(HMACSHA256.HashData(salted, "Server Key"u8));
        return $"SCRAM-SHA-256${Iterations}:{Convert.ToBase64String(salt)}${storedKey}:{serverKey}";
    }

    public static string[] GetUsers(ClusterProfile cluster) =>
        cluster.Database is { } application
            ? [Operator, cluster.Replicator, cluster.Rewinder, "postgres", application]
            : [Operator, cluster.Replicator, cluster.Rewinder];
}
