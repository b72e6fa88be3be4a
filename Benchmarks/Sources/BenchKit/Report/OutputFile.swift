import Foundation

/// Where a report goes.
///
/// An ordinary file is replaced as a whole, so that nobody finds half a report. Anything else stays what it is, and is written
/// into: a device, a pipe, or a link to a file that stands elsewhere.
struct OutputFile {
    let path: String
    /// What this process writes to besides.
    var streams = [STDOUT_FILENO, STDERR_FILENO]

    /// Why it cannot be written, without touching it: `nil` when it can.
    var obstacle: String? {
        let (files, folder) = (FileManager.default, URL(fileURLWithPath: path).deletingLastPathComponent().path)
        var isFolder: ObjCBool = false
        let exists = files.fileExists(atPath: path, isDirectory: &isFolder)
        if exists {
            if isFolder.boolValue { return "\(path) is a folder; a file is to be written." }
            if !files.isWritableFile(atPath: path) { return "\(path) cannot be written." }
        }
        guard isReplaced else { return exists ? nil : "\(path) cannot be written: the link leads nowhere." }
        guard files.fileExists(atPath: folder, isDirectory: &isFolder), isFolder.boolValue else {
            return "\(path) cannot be written: there is no folder \(folder)."
        }
        return files.isWritableFile(atPath: folder) ? nil : "\(path) cannot be written: \(folder) is read-only."
    }

    func write(_ text: String) throws {
        if let descriptor = ownDescriptor {
            // Behind what was printed.
            fflush(nil)
            return try FileHandle(fileDescriptor: descriptor).write(contentsOf: Data(text.utf8))
        }
        if isReplaced { return try text.write(toFile: path, atomically: true, encoding: .utf8) }
        let descriptor = open(path, O_WRONLY | O_TRUNC)
        guard descriptor >= 0 else { throw NSError(domain: NSPOSIXErrorDomain, code: Int(errno)) }
        try FileHandle(fileDescriptor: descriptor, closeOnDealloc: true).write(contentsOf: Data(text.utf8))
    }

    /// Where this process writes to that file already: behind `/dev/stdout` there may be one with earlier reports.
    private var ownDescriptor: CInt? {
        var file = stat()
        guard stat(path, &file) == 0 else { return nil }
        return streams.first { descriptor in
            var own = stat()
            return fstat(descriptor, &own) == 0 && own.st_dev == file.st_dev && own.st_ino == file.st_ino
        }
    }

    /// Whether a new file takes its place. Links are not followed here.
    private var isReplaced: Bool {
        let type = try? FileManager.default.attributesOfItem(atPath: path)[.type] as? FileAttributeType
        return type == nil || type == .typeRegular
    }
}
