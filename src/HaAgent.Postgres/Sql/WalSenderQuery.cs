using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using Npgsql;
using Npgsql.Internal;

namespace HaAgent.Postgres.Sql;

/// <summary>Runs an SQL statement on a logical replication connection (<c>replication=database</c>).</summary>
/// <remarks>
/// Such a connection counts against <c>max_wal_senders</c> instead of <c>max_connections</c>, so it can be opened when
/// all ordinary connections are in use. It accepts SQL only in the simple query protocol, for which Npgsql has no
/// public API. Npgsql therefore connects and authenticates, and this class exchanges the messages on Npgsql's stream.
/// See "Message Formats" in the PostgreSQL manual, and docs/adr/0042-sessions-that-always-work.md.
/// </remarks>
internal static partial class WalSenderQuery
{
    /// <summary>A message begins with a type byte and a length, which includes its own four bytes.</summary>
    private const int HeaderSize = 5;

    private const int BoolOid = 16;
    private const int ByteaOid = 17;
    private const int Int8Oid = 20;
    private const int Int4Oid = 23;
    private const int Float8Oid = 701;

    /// <summary>Returns all rows, with SQL NULL as null. Columns of other than the usual types are strings.</summary>
    /// <param name="parameters">The values of <c>$1</c>, <c>$2</c> and so on, which are sent as text literals.</param>
    /// <exception cref="NpgsqlException">The statement failed, or the connection broke.</exception>
    public static async Task<List<object?[]>> RunAsync(
        NpgsqlConnection connection,
        string sql,
        string[] parameters,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var stream = GetStream(connection);
            await stream.WriteAsync(BuildQueryMessage(InsertParameters(sql, parameters)), cancellationToken);
            await stream.FlushAsync(cancellationToken);
            return await ReadResultAsync(stream, cancellationToken);
        }
        catch (IOException e)
        {
            throw new NpgsqlException("The replication connection broke", e);
        }
    }

    private static string InsertParameters(string sql, string[] parameters) =>
        parameters.Length == 0
            ? sql
            : Placeholder()
                .Replace(sql, match =>
                {
                    var value = parameters[int.Parse(match.ValueSpan[1..], CultureInfo.InvariantCulture) - 1];
                    return $"({PostgresQueries.QuoteLiteral(value)}::text)";
                });

    private static byte[] BuildQueryMessage(string sql)
    {
        byte[] message = [(byte)'Q', 0, 0, 0, 0, .. Encoding.UTF8.GetBytes(sql), 0];
        BinaryPrimitives.WriteInt32BigEndian(message.AsSpan(1), message.Length - 1);
        return message;
    }

    private static async Task<List<object?[]>> ReadResultAsync(Stream stream, CancellationToken cancellationToken)
    {
        var rows = new List<object?[]>();
        var header = new byte[HeaderSize];
        int[] types = [];
        PostgresException? error = null;
        while (true)
        {
            await stream.ReadExactlyAsync(header, cancellationToken);
            var body = new byte[BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(1)) - sizeof(int)];
            await stream.ReadExactlyAsync(body, cancellationToken);
            switch ((char)header[0])
            {
                case 'T':
                    types = ParseRowDescription(body);
                    break;
                case 'D':
                    rows.Add(ParseDataRow(body, types));
                    break;
                case 'E':
                    error = ParseError(body);
                    if (error.InvariantSeverity != "ERROR")
                    {
                        throw error; // The server closes the connection after a fatal error.
                    }

                    break;
                case 'Z':
                    return error is null ? rows : throw error;
            }
        }
    }

    /// <summary>Returns the type OID of each column.</summary>
    private static int[] ParseRowDescription(ReadOnlySpan<byte> body)
    {
        // A column's name is followed by 18 bytes, and the type OID is at offset 6 of these.
        var types = new int[BinaryPrimitives.ReadInt16BigEndian(body)];
        body = body[sizeof(short)..];
        for (var column = 0; column < types.Length; column++)
        {
            body = body[(body.IndexOf((byte)0) + 1)..];
            types[column] = BinaryPrimitives.ReadInt32BigEndian(body[6..]);
            body = body[18..];
        }

        return types;
    }

    private static object?[] ParseDataRow(ReadOnlySpan<byte> body, int[] types)
    {
        var row = new object?[types.Length];
        body = body[sizeof(short)..];
        for (var column = 0; column < row.Length; column++)
        {
            var length = BinaryPrimitives.ReadInt32BigEndian(body);
            body = body[sizeof(int)..];
            if (length >= 0)
            {
                row[column] = ParseValue(Encoding.UTF8.GetString(body[..length]), types[column]);
                body = body[length..];
            }
        }

        return row;
    }

    private static object ParseValue(string text, int type) =>
        type switch
        {
            BoolOid => text == "t",
            ByteaOid => Convert.FromHexString(text.AsSpan(@"\x".Length)),
            Int8Oid => long.Parse(text, CultureInfo.InvariantCulture),
            Int4Oid => int.Parse(text, CultureInfo.InvariantCulture),
            Float8Oid => double.Parse(text, CultureInfo.InvariantCulture),
            _ => text,
        };

    private static PostgresException ParseError(byte[] body)
    {
        var fields = Encoding.UTF8.GetString(body).Split('\0', StringSplitOptions.RemoveEmptyEntries);
        return new PostgresException(GetField('M'), GetField('S'), GetField('V'), GetField('C'));

        string GetField(char code) => Array.Find(fields, field => field[0] == code)?[1..] ?? "";
    }

#pragma warning disable NPG9001 // The connector is Npgsql's internal API. The package version is pinned.
    /// <summary>Returns the stream of an open connection, above TLS.</summary>
    public static Stream GetStream(NpgsqlConnection connection) =>
        GetStream(GetConnector(connection) ?? throw new IOException("The connection is closed."));

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_Connector")]
    private static extern NpgsqlConnector? GetConnector(NpgsqlConnection connection);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_stream")]
    private static extern ref Stream GetStream(NpgsqlConnector connector);
#pragma warning restore NPG9001

    [GeneratedRegex(@"\$[0-9]+")]
    private static partial Regex Placeholder();
}
